using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Access;

public sealed class ServerAuditTests
{
    [Fact]
    public async Task Without_a_file_the_audit_lines_are_in_the_log_at_any_level()
    {
        using RealCluster cluster = await RealCluster.StartAsync(1, "", "env", "LOG_LEVEL=error");
        Assert.Equal(0, (await cluster.Run("role", "add", "jobs")).ExitCode);
        await cluster.UntilLoggedAsync(1, "\"operation\":\"add_role\"");
    }
}
