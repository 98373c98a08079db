using System.Text.Json.Serialization.Metadata;
using DEngine.Core.StateMachine.Locks;

namespace DEngine.Core.StateMachine.Durable;

/// <summary>
/// Provides the information about a replicated database that the engine shows to operators. The database's commands have the format of
/// <see cref="DatabaseCommand"/>. A failed migration does not halt the database, so its schema can be older than the cluster's version.
/// </summary>
internal interface IDatabaseStateMachine
{
    /// <summary>Gets the version of the last migration that has succeeded, or 0 if none has. Read it only on the event loop.</summary>
    int SchemaVersion { get; }

    /// <summary>Gets the size of the database's write-ahead log on disk. Thread-safe.</summary>
    long WalBytes { get; }

    /// <summary>Gets the identity of the database library that this process has loaded, which the node announces, or an empty string if it has none.</summary>
    string Library => "";

    /// <summary>Gets the JSON contracts of the application's commands. They omit a parameter that has its default.</summary>
    IEnumerable<(string Name, JsonTypeInfo Contract)> CommandContracts => [];

    /// <summary>Describes the write lock, even if the replica has halted. Thread-safe.</summary>
    LockStatus DescribeLock();

    /// <summary>Returns the running writes, and then the slowest recent statements. Thread-safe.</summary>
    IReadOnlyList<StatementTime> DescribeStatements() => [];

    /// <summary>Reads the schema. Returns null if there is none yet, or it cannot be read now. Never call it on the event loop.</summary>
    DatabaseOutline? TryReadOutline();

    /// <summary>
    /// Returns the exception of the last attempt to migrate to a version, or null if this process has not seen one fail. Call it only on the event loop.
    /// </summary>
    Exception? FindMigrationFailure(int version);

    /// <summary>Returns the result in a reply as JSON, or false if the command was rolled back. Thread-safe.</summary>
    bool TryReadResult(ReadOnlySpan<byte> reply, out ReadOnlySpan<byte> json);

    /// <summary>Returns why a command was rolled back, given its reply. Thread-safe.</summary>
    string DescribeRollback(ReadOnlySpan<byte> reply);
}
