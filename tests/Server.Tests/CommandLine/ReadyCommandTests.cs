using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.CommandLine;

public sealed class ReadyCommandTests
{
    [Fact]
    public async Task The_exit_code_distinguishes_a_ready_node_from_one_without_a_majority_and_from_an_unreachable_one()
    {
        using RealCluster cluster = await RealCluster.StartAsync(2, RealCluster.DefaultTimeouts);
        string first = cluster.Addresses[0];
        await RealCluster.UntilAsync(async () => (await Session.Run("ready", first)).ExitCode == 0);

        await cluster[2].KillAsync();

        await RealCluster.UntilAsync(
            async () => await Session.Run("ready", first) is { ExitCode: 1 } reported && reported.Error.Contains("is not ready: ", StringComparison.Ordinal));
        Assert.Equal(3, (await Session.Run("ready", cluster.Addresses[1])).ExitCode);
    }

    [Theory]
    [InlineData("127.0.0.1:1,2")]
    [InlineData("https://127.0.0.1:1")]
    [InlineData("no address")]
    public async Task Anything_but_a_single_plaintext_address_is_a_usage_error(string address) =>
        Assert.Equal(2, (await Session.Run("ready", address)).ExitCode);
}
