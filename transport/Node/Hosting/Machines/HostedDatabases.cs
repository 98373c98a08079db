using System.Diagnostics.Metrics;
using System.Text.Json;
using DEngine.Core.StateMachine.Durable;
using DEngine.Core.StateMachine.Named;

namespace DEngine.StateMachines;

/// <summary>Reports the sizes and schema versions of a node's replicated databases, without waiting for the event loop. Thread-safe.</summary>
internal sealed class HostedDatabases(IReadOnlyList<NamedStateMachine> databases)
{
    public IEnumerable<string> Names => databases.Select(static database => database.Name);

    /// <summary>Gets the total size of the databases, or null if the node has none.</summary>
    public long? Bytes => databases.Count == 0 ? null : databases.Sum(static database => database.Bytes);

    /// <summary>Returns the size of a database's write-ahead log, or null if no database has this name.</summary>
    public long? WalBytesOf(string name) => databases.FirstOrDefault(database => database.Name == name)?.Database!.WalBytes;

    /// <summary>Writes the tables and migrations of a database as the property "outline", unless it has no schema yet or cannot be read now.</summary>
    public void WriteOutlineOf(string name, Utf8JsonWriter json)
    {
        if (databases.First(database => database.Name == name).Database!.TryReadOutline() is not { } outline) return;
        json.WriteStartObject("outline"u8);
        json.WriteStartArray("tables"u8);
        foreach (TableOutline table in outline.Tables)
        {
            json.WriteStartObject();
            json.WriteString("name"u8, table.Name);
            json.WriteString("type"u8, table.Type);
            WriteTexts("columns", table.Columns);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        WriteTexts("migrations", outline.Migrations);
        json.WriteEndObject();

        void WriteTexts(string property, IEnumerable<string> texts)
        {
            json.WriteStartArray(property);
            foreach (string text in texts) json.WriteStringValue(text);
            json.WriteEndArray();
        }
    }

    /// <summary>Returns the databases whose schema is older than the cluster's version.</summary>
    public IEnumerable<(string Name, int Version, int SchemaVersion)> FindFailedMigrations()
    {
        foreach (NamedStateMachine database in databases)
        {
            if (database.PublishedSchema is { PendingMigrations: > 0 } schema) yield return (database.Name, schema.ClusterVersion, schema.Version);
        }
    }

    public void AddInstruments(Meter meter)
    {
        if (databases.Count == 0) return;
        _ = meter.CreateObservableGauge(
            "dengine_database_schema_version", () => Measure(static database => database.PublishedSchema?.Version), null, "Version of a database's schema");
        _ = meter.CreateObservableGauge(
            "dengine_database_pending_migrations", () => Measure(static database => database.PublishedSchema?.PendingMigrations), null,
            "Versions by which a database's schema is behind the cluster's version, because a migration has failed");
        _ = meter.CreateObservableGauge(
            "dengine_database_wal_bytes", () => Measure(static database => database.Database!.WalBytes), "By", "Size of a database's write-ahead log on disk");
    }

    private IEnumerable<Measurement<long>> Measure(Func<NamedStateMachine, long?> read)
    {
        foreach (NamedStateMachine database in databases)
        {
            if (read(database) is { } value) yield return new(value, new KeyValuePair<string, object?>("machine", database.Name));
        }
    }
}
