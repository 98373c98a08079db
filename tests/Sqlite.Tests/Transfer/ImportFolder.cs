using System.Security.Cryptography;
using DEngine.Configuration;
using Microsoft.Data.Sqlite;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace DEngine.Sqlite.Tests.Transfer;

/// <summary>A temporary directory with a user's SQLite files, and the data directories of the cluster that imports them.</summary>
internal sealed class ImportFolder : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("dengine-import-").FullName;

    public ImportFolder() => Directory.CreateDirectory(PathOf(""));

    public RecordingLoggers Log { get; } = new();

    public string DataRoot => Path.Combine(_root, "db");

    /// <summary>The databases of the application, with their migrations.</summary>
    public Dictionary<string, string[]> Databases { get; } = new() { ["db"] = [""] };

    public static IReplicated<ReplicatedDatabase> At(EmbeddedTestCluster cluster, uint node = 1, string name = "db") =>
        cluster[node].StateMachine<AnySql>(name);

    public static SqliteConnection Open(string path) => OpenWith(path, "PRAGMA foreign_keys = OFF");

    public static string Read(string path, string sql)
    {
        using SqliteConnection connection = Open(path);
        return AnySql.Read(connection, sql);
    }

    /// <summary>
    /// Lists the schema, and every value with its type and rowid. FTS5 keeps options in its own tables, so only a query shows its rows.
    /// </summary>
    public static string Dump(SqliteConnection connection)
    {
        const string Ours = "('_dengine_receipts', 'sqlite_schema')";
        List<string> lines =
            [AnySql.Read(connection, $"SELECT sql FROM sqlite_schema WHERE tbl_name NOT IN {Ours} AND name <> 'sqlite_sequence' ORDER BY name")];
        foreach ((string table, bool hasNoRowid) in connection.Select(
            $"SELECT name, wr FROM pragma_table_list WHERE schema = 'main' AND type IN ('table', 'virtual') AND name NOT IN {Ours} ORDER BY name",
            static row => (row.GetString(0), row.GetBoolean(1))))
        {
            List<string> columns = connection.Pragma("table_info", table, static row => $"quote({SqlText.Quote(row.GetString(1))})");
            string rowid = hasNoRowid || table == "sqlite_stat1" ? "0" : "rowid";
            string rows = AnySql.Read(connection, $"SELECT {rowid}, {string.Join(", ", columns)} FROM {SqlText.Quote(table)}");
            if (rows != "") lines.Add($"{table}: {string.Join(';', rows.Split(';').Order(StringComparer.Ordinal))}");
        }

        return string.Join('\n', lines);
    }

    public static string Dump(string path)
    {
        using SqliteConnection connection = Open(path);
        return Dump(connection);
    }

    public string PathOf(string name) => Path.Combine(_root, "files", name);

    public string Create(string sql, string name = "app.db")
    {
        OpenWith(PathOf(name), $"PRAGMA foreign_keys = OFF; PRAGMA synchronous = OFF; {sql}").Dispose();
        return PathOf(name);
    }

    /// <summary>Returns the names and hashes of the user's files.</summary>
    public string Fingerprint() => string.Join(' ', Directory.GetFileSystemEntries(PathOf("")).Order(StringComparer.Ordinal)
        .Select(static path => $"{Path.GetFileName(path)}:{Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(path)))}"));

    public Task<long> ImportAsync(string path, uint node = 1, CancellationToken cancellationToken = default) =>
        ImportAsync([new SqliteImportSource(path)], node, cancellationToken);

    public async Task<long> ImportAsync(SqliteImportSource[] sources, uint node = 1, CancellationToken cancellationToken = default)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Services.AddSingleton(Services()).AddSingleton<ILoggerFactory>(Log).AddDEngine(options =>
        {
            var self = new ClusterMember { Id = node, Address = "127.0.0.1:0" };
            options.Cluster = new() { NodeId = node, ListenAddress = self.Address, DbRootDir = DataRoot, InitialCluster = [self] };
        });
        using IHost host = builder.Build();
        return await host.ImportSqliteAsync(sources, cancellationToken);
    }

    /// <summary>Expects a rejection that leaves neither a data directory nor a changed source.</summary>
    public async Task<SqliteImportException> RejectAsync(string path, int? version = null)
    {
        string before = Fingerprint();
        SqliteImportException rejection = await Assert.ThrowsAsync<SqliteImportException>(() => ImportAsync([new(path) { Version = version }]));
        Assert.False(Directory.Exists(Path.Combine(DataRoot, "1")));
        Assert.Equal(before, Fingerprint());
        return rejection;
    }

    public Task<EmbeddedTestCluster> StartAsync(int nodes = 1) =>
        LoggedCluster.StartAsync(nodes, Services(), options => options.Cluster.DbRootDir = DataRoot);

    public EngineServices Services()
    {
        var services = new EngineServices { RequestTimeout = Waiting.Limit, LoggerFactory = Log };
        foreach ((string name, string[] migrations) in Databases) services.StateMachines[name] = () => new AnySql(migrations);
        return services;
    }

    public void Dispose() => Directory.Delete(_root, recursive: true);

    private static SqliteConnection OpenWith(string path, string sql)
    {
        var connection = new SqliteConnection(Connections.ConnectionString(path, SqliteOpenMode.ReadWriteCreate));
        connection.Open();
        connection.Run(sql);
        return connection;
    }
}
