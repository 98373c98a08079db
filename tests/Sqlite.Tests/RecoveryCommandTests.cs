using DEngine.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace DEngine.Sqlite.Tests;

/// <summary>The command writes to the console and sets the exit code, so these tests run alone.</summary>
[CollectionDefinition(nameof(RecoveryCommandTests), DisableParallelization = true)]
[Collection(nameof(RecoveryCommandTests))]
public sealed class RecoveryCommandTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("dengine-recovery-").FullName;
    private readonly int _port = Server.Tests.FreePorts.Take(1)[0];

    private string Kept => Path.Combine(_root, "1", "before-recover");

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public void Without_the_command_the_application_starts_as_usual()
    {
        using IHost host = Build();
        Assert.False(host.RunDEngineRecovery(["--name", "recover", "--yes"]));
    }

    [Fact]
    public async Task The_command_recovers_every_registered_database_and_keeps_the_old_files()
    {
        await RunNodeAsync("INSERT INTO notes VALUES ('tea') RETURNING text");
        AssertRecovery(0, "now contains a new cluster", "--yes");
        AssertRecovery(2, "already been recovered", "--yes");
        await RunNodeAsync("SELECT text FROM notes");
        Assert.Equal(2, Directory.GetFiles(Kept, "database.db", SearchOption.AllDirectories).Length);
    }

    [Fact]
    public async Task Incorrect_use_of_the_recovery_command_is_explained_and_changes_nothing()
    {
        AssertRecovery(2, "nothing to recover", "--yes");
        await RunNodeAsync("INSERT INTO notes VALUES ('tea') RETURNING text", whileRunning: () => AssertRecovery(2, _root, "--yes"));
        AssertRecovery(2, "discards every write");
        AssertRecovery(2, "no option --config", "--yes", "--config", "n1.toml");
        using (IHost host = Build(new ClusterMember { Id = 2, Address = "127.0.0.1:1" })) AssertRecovery(host, 2, "List only that node", ["--yes"]);
        Assert.False(Directory.Exists(Kept));
        await RunNodeAsync("SELECT text FROM notes");
    }

    private static void AssertRecovery(IHost host, int exitCode, string message, string[] options)
    {
        (TextWriter output, TextWriter error) = (Console.Out, Console.Error);
        using var written = new StringWriter();
        try
        {
            Console.SetOut(written);
            Console.SetError(written);
            Assert.True(host.RunDEngineRecovery(["--name", "value", "dengine-recover", .. options]));
            Assert.Contains(message, written.ToString(), StringComparison.Ordinal);
            Assert.Equal(exitCode, Environment.ExitCode);
        }
        finally
        {
            Console.SetOut(output);
            Console.SetError(error);
            Environment.ExitCode = 0;
        }
    }

    private void AssertRecovery(int exitCode, string message, params string[] options)
    {
        using IHost host = Build();
        AssertRecovery(host, exitCode, message, options);
    }

    private async Task RunNodeAsync(string sql, Action? whileRunning = null)
    {
        using IHost host = Build();
        await host.StartAsync();
        await host.Services.GetRequiredService<EmbeddedEngine>().WaitReadyAsync();
        foreach (string name in (string[])["first", "second"])
            Assert.Equal("tea", await host.Services.GetRequiredKeyedService<IReplicated<Notes>>(name).SendAsync(new Sql(sql)));
        whileRunning?.Invoke();
        await host.StopAsync();
    }

    private IHost Build(params ClusterMember[] others)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Services.AddSingleton(new EngineServices { RequestTimeout = Waiting.Limit });
        builder.Services.AddDEngine(options => options.Cluster = new()
        {
            NodeId = 1,
            ListenAddress = $"127.0.0.1:{_port}",
            DbRootDir = _root,
            InitialCluster = [new() { Id = 1, Address = $"127.0.0.1:{_port}" }, .. others],
        });
        builder.Services.AddDEngineSqlite<Notes>("first").AddDEngineSqlite<Notes>("second");
        return builder.Build();
    }

    private sealed class Notes() : AnySql("CREATE TABLE notes (text)");
}
