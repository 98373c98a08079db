using DEngine.Configuration;
using DEngine.Directories;
using DEngine.Engine;
using DEngine.Hosting.Tests.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace DEngine.Hosting.Tests.Directories;

/// <summary>A node with relative paths logs what they resolve to, and creates no second store if a service manager has changed that.</summary>
public sealed class WorkingDirectoryTests : IDisposable
{
    private const string Advice = "If this node should already have data";

    private readonly ConfigurationDirectory _place = new();

    /// <summary>All tests share the process's working directory, so each has a name of its own in it.</summary>
    private readonly string _relative = $"db-{Guid.NewGuid():N}";

    public void Dispose()
    {
        _place.Dispose();
        if (Directory.Exists(_relative)) Directory.Delete(_relative, recursive: true);
    }

    [Fact]
    public async Task A_node_creates_no_store_if_it_has_one_next_to_its_configuration_file()
    {
        await using (EmbeddedEngine first = await EmbeddedEngine.StartInDirectoryAsync(_place.PathOf(_relative))) await first.Client.PutAsync("order", "paid");
        IOException rejection = await Assert.ThrowsAnyAsync<IOException>(() => EmbeddedEngine.StartAsync(WriteConfiguration(_relative)));
        Assert.Contains($"To use the existing data, set it to {_place.PathOf(_relative)}.", rejection.Message, StringComparison.Ordinal);
        Assert.False(Directory.Exists(Path.Combine(_relative, "1")));

        await using EmbeddedEngine engine = await EmbeddedEngine.StartAsync(WriteConfiguration(_place.PathOf(_relative)));
        Assert.Equal("paid", (await engine.Client.GetAsync("order"))?.ValueText);
    }

    [Fact]
    public async Task A_node_creates_no_store_if_a_backup_was_restored_next_to_its_configuration_file()
    {
        using var backup = new MemoryStream();
        await using (EmbeddedEngine first = await EmbeddedEngine.StartInDirectoryAsync(_place.PathOf("old"))) await first.WriteSnapshotAsync(backup);
        backup.Position = 0;
        await EmbeddedEngine.RestoreSnapshotAsync(backup, _place.PathOf(_relative), 1);
        await Assert.ThrowsAsync<UnusableDirectoryException>(() => EmbeddedEngine.StartAsync(WriteConfiguration(_relative)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_store_under_the_content_root_prevents_a_new_store_and_is_logged_next_to_an_existing_one(bool usesFile)
    {
        string own = Path.Combine(_relative, "1");
        using var loggers = new RecordingLoggers();
        await CreateStoreAsync(_place.PathOf(_relative));
        Assert.Contains($"already has data in {_place.PathOf(own)}.", (await Assert.ThrowsAnyAsync<IOException>(RunAsync)).Message, StringComparison.Ordinal);

        await CreateStoreAsync(Path.GetFullPath(_relative));
        await RunAsync();
        string expected = $"Using the store in {Path.GetFullPath(own)}, although this node also has data in {_place.PathOf(own)}.";
        Assert.Contains(loggers.LinesOf(EngineLog.EngineCategory), line => line.Contains(expected, StringComparison.Ordinal));

        async Task RunAsync()
        {
            HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings { ContentRootPath = _place.Root });
            builder.Services.AddSingleton<ILoggerFactory>(loggers);
            _ = usesFile
                ? builder.Services.AddDEngine(WriteConfiguration(_relative))
                : builder.Services.AddDEngine(options => options.Cluster = Options().Cluster);
            using IHost host = builder.Build();
            await host.StartAsync();
            await host.StopAsync();
        }
    }

    [Fact]
    public void A_new_store_gets_a_warning_unless_the_working_directory_belongs_to_the_application()
    {
        string app = _place.PathOf("app"), root = Path.GetPathRoot(app)!;
        Assert.Contains(Advice, Assert.Single(LogOf(new(root, app, contentRoot: root))), StringComparison.Ordinal);
        Assert.Contains(Advice, Assert.Single(LogOf(new(root, program: null, contentRoot: null))), StringComparison.Ordinal);
        Assert.Contains(Advice, Assert.Single(LogOf(new(_place.PathOf("other"), app, contentRoot: null))), StringComparison.Ordinal);
        Assert.Contains(Advice, Assert.Single(LogOf(new(_place.Root, app, contentRoot: app))), StringComparison.Ordinal);

        string underDotnetRun = Assert.Single(LogOf(new(app, Path.Combine(app, "bin", "Debug"), contentRoot: app + Path.DirectorySeparatorChar)));
        Assert.Contains($"Creating a new, empty store in {Path.Combine(app, _relative, "1")}.", underDotnetRun, StringComparison.Ordinal);
        Assert.DoesNotContain(Advice, underDotnetRun, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_store_is_not_mistaken_for_another_through_a_symbolic_link()
    {
        await CreateStoreAsync(Path.Combine(_place.PathOf("app"), _relative));
        if (!OperatingSystem.IsWindows()) Directory.CreateSymbolicLink(_place.PathOf("current"), _place.PathOf("app"));
        Assert.Empty(LogOf(new(_place.PathOf("app"), _place.PathOf("current"), contentRoot: null)));
    }

    [Fact]
    public void Other_relative_paths_are_resolved_in_the_warning()
    {
        DEngineOptions options = Options();
        (options.Cluster.DbRootDir, options.Backup.To, options.Auth.AuditLogPath) = (_place.PathOf("db"), "archive", _place.PathOf("audit.log"));
        (options.Tls.EnableTls, options.Tls.ServerCertificatePath) = (true, "node.pem");
        Assert.Contains(
            $": backup.to is {_place.PathOf("archive")}, tls.server_certificate_path is {_place.PathOf("node.pem")}. ",
            Assert.Single(LogOf(new(_place.Root, _place.PathOf("app"), contentRoot: _place.PathOf("app")), options)),
            StringComparison.Ordinal);
        Assert.Empty(LogOf(new(_place.Root, _place.Root, contentRoot: _place.Root), options));
    }

    [Fact]
    public async Task Errors_about_a_relative_path_name_the_working_directory()
    {
        Directory.CreateDirectory(_relative);
        await File.WriteAllTextAsync(Path.Combine(_relative, "file"), "");
        DEngineOptions unwritable = Options();
        unwritable.Cluster.DbRootDir = Path.Combine(_relative, "file", "db");
        ConfigurationException[] errors =
        [
            await Assert.ThrowsAsync<ConfigurationException>(() => EmbeddedEngine.StartAsync(unwritable)),
            await Assert.ThrowsAsync<ConfigurationException>(() => EmbeddedEngine.StartAsync(Path.Combine(_relative, "n1.toml"))),
        ];
        Assert.All(errors, error => Assert.Contains($"the working directory {Environment.CurrentDirectory}", error.Message, StringComparison.Ordinal));
    }

    private static async Task CreateStoreAsync(string directory) => await (await EmbeddedEngine.StartInDirectoryAsync(directory)).DisposeAsync();

    private string WriteConfiguration(string directory) => _place.Write("n1.toml", $$"""
        [cluster]
        node_id = 1
        listen_address = "127.0.0.1:0"
        initial_cluster = [{ id = 1, address = "127.0.0.1:0" }]
        db_root_dir = '{{directory}}'
        """);

    private DEngineOptions Options() => new()
    {
        Cluster = { NodeId = 1, ListenAddress = "127.0.0.1:0", InitialCluster = [new() { Id = 1, Address = "127.0.0.1:0" }], DbRootDir = _relative },
    };

    private string[] LogOf(RelativePaths paths, DEngineOptions? options = null)
    {
        using var loggers = new RecordingLoggers();
        paths.Check(loggers.CreateLogger("test"), options ?? Options());
        return [.. loggers.LinesOf("test")];
    }
}
