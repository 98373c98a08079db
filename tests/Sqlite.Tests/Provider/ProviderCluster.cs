using System.Data.Common;
using System.Globalization;
using System.Reflection;
using Dapper;
using Microsoft.Data.Sqlite;
using Microsoft.Extensions.DependencyInjection;

namespace DEngine.Sqlite.Tests.Provider;

/// <summary>A cluster in this process whose nodes have one database for ADO.NET.</summary>
internal sealed class ProviderCluster(EmbeddedTestCluster nodes) : IAsyncDisposable
{
    private const string Name = "db";

    private readonly List<DbConnection> _connections = [];

    public static async Task<ProviderCluster> StartAsync(string schema, int count = 1, EngineServices? services = null)
    {
        services ??= new();
        services.StateMachines[Name] = () => new EntityFrameworkDatabase();
        var cluster = new ProviderCluster(await SteadyCluster.StartAsync(count, services with { RequestTimeout = Waiting.Limit }));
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

    public DEngineConnection Open(uint node = 1)
    {
        IServiceProvider services = new ServiceCollection().AddSingleton(nodes[node]).BuildServiceProvider();
        var source = new DEngineDataSource(new DatabaseClient(services, Name, nodes[node].StateMachine<EntityFrameworkDatabase>(Name)));
        DEngineConnection connection = source.OpenConnection();
        lock (_connections) _connections.Add(connection);
        return connection;
    }

    public async Task<string> DirectoryAsync() =>
        Path.GetDirectoryName(await nodes[1].StateMachine<EntityFrameworkDatabase>(Name).QueryAsync(static db => db.DataSource))!;

    public ValueTask DisposeAsync()
    {
        _connections.ForEach(connection => connection.Dispose());
        return nodes.DisposeAsync();
    }
}
