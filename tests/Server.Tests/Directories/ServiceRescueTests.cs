using DEngine.Server.Tests.CommandLine;

namespace DEngine.Server.Tests.Directories;

/// <summary>
/// The command line has none of the application's code. Its backup, restore and recover commands must still preserve the application's
/// state machines.
/// </summary>
public sealed class ServiceRescueTests : IDisposable
{
    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory("dengine-rescue-");

    private string Config => Path.Combine(_root.FullName, "n1.toml");

    private string Data => Path.Combine(_root.FullName, "db", "1");

    public void Dispose() => _root.Delete(recursive: true);

    [Theory]
    [InlineData("restore")]
    [InlineData("bump")]
    [InlineData("recover")]
    public async Task A_service_comes_back_with_its_state_and_its_events(string way)
    {
        await File.WriteAllTextAsync(Config, $$"""
            [cluster]
            node_id = 1
            listen_address = "127.0.0.1:0"
            initial_cluster = [{ id = 1, address = "127.0.0.1:0" }]
            db_root_dir = '{{_root.FullName}}/db'
            log_dir = '{{_root.FullName}}/logs'
            [monitoring]
            prometheus_enabled = false
            """);
        await using (EmbeddedEngine first = await StartAsync()) await first.Service("shop").SendAsync(new Shop.Buy("tea"));

        if (way == "recover")
        {
            await RunAsync("recover", "--config", Config, "--yes");
        }
        else
        {
            string backup = Path.Combine(_root.FullName, "backup.snap");
            await RunAsync("snapshot", "save", backup, "--data-dir", Data);
            Directory.Delete(Data, recursive: true);
            await RunAsync("snapshot", "restore", backup, "--config", Config, "--bump-revision", way == "bump" ? "1000" : "0");
        }

        await using EmbeddedEngine second = await StartAsync();
        IServiceClient shop = second.Service("shop");
        Assert.Equal(2, (await shop.SendAsync(new Shop.Buy("jam"))).Number);
        Assert.Equal(["Audited", "Bought", "Audited", "Bought"], await shop.ReadEventsAsync().Take(4).Select(stored => stored.Name).ToListAsync());
    }

    private static async Task RunAsync(params string[] words)
    {
        Session session = await Session.Run(words);
        Assert.True(session.ExitCode == 0, session.ToString());
    }

    private async Task<EmbeddedEngine> StartAsync()
    {
        EmbeddedEngine engine = await EmbeddedEngine.StartAsync(Config, new EngineServices { StateMachines = { ["shop"] = () => new Shop() } });
        await engine.WaitReadyAsync();
        return engine;
    }
}
