using System.Data.Common;
using System.Globalization;
using System.Reflection;
using Dapper;
using DEngine.Configuration;
using Microsoft.Data.Sqlite;
using Microsoft.Extensions.DependencyInjection;

namespace DEngine.Sqlite.Tests.Provider;

/// <summary>A cluster in this process whose nodes have one database for ADO.NET.</summary>
internal sealed class ProviderCluster(EmbeddedTestCluster nodes) : IAsyncDisposable
{
    private const string Name = "db";

    private readonly List<DbConnection> _connections = [];

    public EmbeddedTestCluster Nodes => nodes;

    public static async Task<ProviderCluster> StartAsync(
        string schema, int count = 1, EngineServices? services = null, Action<DEngineOptions>? configure = null)
    {
        services ??= new();
        services.StateMachines[Name] = () => new EntityFrameworkDatabase();
        var cluster = new ProviderCluster(await SteadyCluster.StartAsync(count, services with { RequestTimeout = Waiting.Limit }, configure));
        await cluster.Open().ExecuteAsync(schema);
        return cluster;
    }

    public static SqliteConnection OpenPlain(string schema, string path = ":memory:")
    {
        var plain = new SqliteConnection($"Data Source={path};Pooling=false;Foreign Keys=true");
        plain.Open();
        plain.Execute($"PRAGMA synchronous = OFF; {schema}");
        return plain;
    }

    /// <summary>Returns all results of a text as one string, or its error.</summary>
    public static string Describe(DbConnection connection, string sql, object? values = null, bool withCount = false)
    {
        try
        {
            using DbCommand command = connection.CreateCommand();
            command.CommandText = sql;
            foreach (PropertyInfo value in values?.GetType().GetProperties() ?? [])
                command.Parameters.Add(new SqliteParameter(value.Name, value.GetValue(values) ?? DBNull.Value));
            List<string> lines = [];
            using DbDataReader reader = command.ExecuteReader();
            do
            {
                IEnumerable<int> columns = Enumerable.Range(0, reader.FieldCount);
                if (reader.FieldCount > 0) lines.Add($"[{string.Join(',', columns.Select(reader.GetName))}]");
                while (reader.Read()) lines.Add(string.Join(',', columns.Select(i => Format(reader.GetValue(i)))));
            }
            while (reader.NextResult());
            return string.Join(' ', withCount ? [.. lines, $"changed {reader.RecordsAffected}"] : lines);
        }
        catch (SqliteException error)
        {
            return $"error {error.SqliteErrorCode}/{error.SqliteExtendedErrorCode} {error.Message}";
        }
    }

    public static string Format(object? value) => value switch
    {
        byte[] bytes => $"x'{Convert.ToHexString(bytes)}'",
        string text => $"'{text}'",
        DBNull => "null",
        double real => real.ToString("0.0###############", CultureInfo.InvariantCulture),
        _ => string.Create(CultureInfo.InvariantCulture, $"{value}"),
    };

    public DEngineConnection Open(uint node = 1) => Track(ClientOf(node).Source.OpenConnection());

    /// <summary>Opens the database to remote callers on every node, as starting an application's host does.</summary>
    public void Serve(RemoteSqlAccess access = RemoteSqlAccess.ReadWrite, TimeSpan? timeLimit = null)
    {
        var options = new RemoteSqlOptions { Access = access, TimeLimit = timeLimit ?? Waiting.Limit };
        foreach (DatabaseClient client in Enumerable.Range(1, nodes.Endpoints.Count).Select(node => ClientOf((uint)node)))
            client.Database.Local.Endpoint = SqlExecutor.CreateEndpoint(client, client.Database.Local, options);
    }

    /// <summary>Returns a connection string that lists the nodes in the given order. Its timeouts allow for a busy machine.</summary>
    public string ConnectionString(params int[] order) =>
        $"{string.Join(',', order.Select(node => nodes.Endpoints[node - 1]))},database={Name},requestTimeout=60s,silenceTimeout=60s";

    public DEngineConnection Connect(int node = 1, string options = "") => Track(DEngineDataSource.Create(ConnectionString(node) + options).OpenConnection());

    public async Task<string> DirectoryAsync() =>
        Path.GetDirectoryName(await nodes[1].StateMachine<EntityFrameworkDatabase>(Name).QueryAsync(static db => db.DataSource))!;

    public ValueTask DisposeAsync()
    {
        _connections.ForEach(connection => connection.Dispose());
        return nodes.DisposeAsync();
    }

    private DatabaseClient ClientOf(uint node) =>
        new(new ServiceCollection().AddSingleton(nodes[node]).BuildServiceProvider(), Name, nodes[node].StateMachine<EntityFrameworkDatabase>(Name));

    private DEngineConnection Track(DEngineConnection connection)
    {
        lock (_connections) _connections.Add(connection);
        return connection;
    }
}
