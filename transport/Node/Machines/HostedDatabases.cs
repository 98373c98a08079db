using System.Diagnostics.Metrics;
using System.Text.Json;
using DEngine.Core.StateMachine.Durable;
using DEngine.Core.StateMachine.Locks;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Primitives;

namespace DEngine.StateMachines;

/// <summary>Reports the sizes, schema versions, backlogs and write locks of a node's databases, without waiting for the event loop. Thread-safe.</summary>
internal sealed class HostedDatabases(IReadOnlyList<NamedStateMachine> databases)
{
    public IEnumerable<string> Names => databases.Select(static database => database.Name);

    /// <summary>Gets the total size of the databases, or null if the node has none.</summary>
    public long? Bytes => databases.Count == 0 ? null : databases.Sum(static database => database.Bytes);

    /// <summary>Writes the properties "wal_bytes", "backlog" and "lock", unless no database has this name.</summary>
    /// <param name="name">The name of a state machine.</param>
    /// <param name="withSql">Whether to describe the open transaction. Its SQL may contain the application's data.</param>
    /// <param name="json">Receives the properties.</param>
    public void WriteStatusOf(string name, bool withSql, Utf8JsonWriter json)
    {
        if (databases.FirstOrDefault(database => database.Name == name) is not { Database: { } found } named) return;
        json.WriteNumber("wal_bytes"u8, found.WalBytes);
        WriteBacklog(named.PublishedBacklog, json);
        LockStatus status = found.DescribeLock();
        json.WriteStartObject("lock"u8);
        if (status.Holder is { } holder)
        {
            json.WriteNumber("holder"u8, holder.Value);
            json.WriteNumber("held_ms"u8, (long)status.Age.TotalMilliseconds);
        }

        json.WriteStartArray("queue"u8);
        foreach (NodeId node in status.Queue) json.WriteNumberValue(node.Value);
        json.WriteEndArray();
        json.WriteNumber("waiters"u8, status.Waiters);
        if (withSql && status.Origin is { } origin) json.WriteString("open_transaction"u8, $"began {origin.ReplaceLineEndings(" ")}");
        json.WriteEndObject();
    }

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
            if (table.Size is var (rows, bytes))
            {
                json.WriteNumber("rows"u8, rows);
                json.WriteNumber("bytes"u8, bytes);
            }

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

    /// <summary>Writes the running writes and the slowest recent statements of a database as the property "statements".</summary>
    public void WriteStatementsOf(string name, Utf8JsonWriter json)
    {
        json.WriteStartArray("statements"u8);
        foreach (StatementTime statement in databases.First(database => database.Name == name).Database!.DescribeStatements())
        {
            json.WriteStartObject();
            json.WriteString("sql"u8, statement.Sql);
            json.WriteNumber("ms"u8, (long)statement.Duration.TotalMilliseconds);
            if (statement.Age is { } age) json.WriteNumber("age_ms"u8, (long)age.TotalMilliseconds);
            json.WriteEndObject();
        }

        json.WriteEndArray();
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
        _ = meter.CreateObservableGauge(
            "dengine_database_running_write_seconds", () => Measure<double>(static database => database.PublishedBacklog.RunningTime.TotalSeconds), "s",
            "Time for which a database's current write or migration has been running on this node, or 0 if none is running");
        _ = meter.CreateObservableGauge(
            "dengine_database_backlog_entries", () => Measure(static database => database.PublishedBacklog.Count), null,
            "Committed log entries that a database has not finished on this node, including the running one");
        _ = meter.CreateObservableGauge(
            "dengine_database_lock_holder", () => Measure(static database => database.Database!.DescribeLock().Holder?.Value ?? 0), null,
            "ID of the node that holds a database's write lock, or 0 if the lock is free");
        _ = meter.CreateObservableGauge(
            "dengine_database_lock_held_seconds", () => Measure<double>(static database => database.Database!.DescribeLock().Age.TotalSeconds), "s",
            "Time since a database's write lock was granted to its holder, or 0 if the lock is free");
        _ = meter.CreateObservableGauge(
            "dengine_database_lock_waiters", () => Measure(static database => database.Database!.DescribeLock().Waiters), null,
            "Transactions and writes on this node that wait for a database's write lock");
    }

    private static void WriteBacklog(BacklogStatus backlog, Utf8JsonWriter json)
    {
        json.WriteStartObject("backlog"u8);
        json.WriteNumber("entries"u8, backlog.Count);
        if (backlog.RunningIndex > 0)
        {
            json.WriteNumber("running_index"u8, backlog.RunningIndex);
            json.WriteNumber("running_ms"u8, (long)backlog.RunningTime.TotalMilliseconds);
        }

        json.WriteEndObject();
    }

    private IEnumerable<Measurement<long>> Measure(Func<NamedStateMachine, long?> read) => Measure<long>(read);

    private IEnumerable<Measurement<T>> Measure<T>(Func<NamedStateMachine, T?> read)
        where T : struct
    {
        foreach (NamedStateMachine database in databases)
        {
            if (read(database) is { } value) yield return new(value, new KeyValuePair<string, object?>("machine", database.Name));
        }
    }
}
