using DEngine.Engine;

namespace DEngine.Hosting.Tests.Engine;

public sealed class PortZeroTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("dengine-port-");

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact]
    public async Task A_node_starts_from_a_directory_alone_and_finds_its_data_on_another_port()
    {
        using RecordingLoggers loggers = new();
        foreach (string? before in new[] { null, "value" })
        {
            await using EmbeddedEngine engine = await EmbeddedEngine.StartInDirectoryAsync(_directory.FullName, new EngineServices { LoggerFactory = loggers });
            LeaderInfo leader = await engine.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
            Assert.Equal(engine.Options.Cluster.ListenAddress, leader.Address);
            Assert.Equal(leader.Address, Assert.Single((await engine.GetStatusAsync()).Members).Address);

            await using DEngineClient client = DEngineClient.Connect(leader.Address);
            Assert.Equal(before, (await client.GetAsync("key"))?.ValueText);
            await client.PutAsync("key", "value");
        }

        Assert.DoesNotContain(loggers.LinesOf(EngineLog.EngineCategory), line => line.Contains("moved", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Options_with_port_0_can_start_a_node_again()
    {
        EmbeddedEngine first = await EmbeddedEngine.StartInDirectoryAsync(_directory.FullName);
        await first.StopAsync();
        await using EmbeddedEngine second = await EmbeddedEngine.StartAsync(first.Options);
        Assert.Equal(second.Options.Cluster.ListenAddress, (await second.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit)).Address);
    }
}
