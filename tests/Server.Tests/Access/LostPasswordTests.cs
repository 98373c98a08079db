using DEngine.Server.CommandLine;
using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Access;

public sealed class LostPasswordTests
{
    [Fact]
    public async Task Recover_gives_root_a_new_password_keeps_the_data_and_leaves_authentication_enabled()
    {
        using RealCluster cluster = new(RealCluster.Quick, nodes: 1);
        cluster.Start(1);
        await cluster.PutAsync("kept", "yes");
        foreach (string[] step in (string[][])[["user", "add", "root:forgotten"], ["user", "grant-role", "root", "root"], ["auth", "enable"]])
            Assert.Equal(0, (await cluster.Run(step)).ExitCode);
        await cluster[1].TerminateAsync();

        string[] recover = ["recover", "--config", cluster.Configure(1), "--yes", "--reset-root-password"];
        Assert.Equal(ExitCode.UsageError, (await Session.Run(recover)).ExitCode);
        Assert.Equal(0, (await Session.RunWith(recover, endpoints: null, input: "remembered\n"u8.ToArray())).ExitCode);

        cluster.Start(1);
        Assert.Equal("yes", (await cluster.Run("get", "kept", "--user", "root:remembered")).Out.Trim());
        Assert.Contains("password is incorrect", (await cluster.Run("get", "kept", "--user", "root:forgotten")).Error, StringComparison.Ordinal);
        Assert.Contains("Authentication is required", (await cluster.Run("get", "kept")).Error, StringComparison.Ordinal);
    }
}
