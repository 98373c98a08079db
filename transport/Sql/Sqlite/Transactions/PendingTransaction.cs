using System.Diagnostics;
using DEngine.StateMachines;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>
/// The writes of a transaction that has not been applied, from which its trial can be rebuilt. Savepoints are not logged: a rollback to one only removes the
/// later writes. Only the holder of the <see cref="TrialConnection"/>'s lock changes it.
/// </summary>
internal sealed class PendingTransaction(IWriteLockSender via) : LockWaiter(isTransaction: true, via)
{
    private const int OriginLengthMax = 200;

    private readonly List<(LoggedStatement Statement, byte[] Json, TimeSpan Time)> _writes = [];
    private readonly Dictionary<string, int> _positions = new(StringComparer.Ordinal);
    private readonly string? _activity = Activity.Current?.DisplayName;
    private volatile string? _firstSql, _remoteCaller;

    public int Count => _writes.Count;

    /// <summary>Gets the open savepoints, outermost first, each with the number of writes before it.</summary>
    public List<(string Name, int Writes)> Savepoints { get; } = [];

    /// <summary>Gets how long the writes have taken in their trial.</summary>
    public TimeSpan WriteTime { get; private set; }

    public bool OnlyDeletes => _writes.TrueForAll(static write => SqlTokenizer.Read(write.Statement.Sql).FirstOrDefault().Is("DELETE"));

    /// <summary>Gets a description that helps a developer find the code that has begun the transaction. It has no values of parameters.</summary>
    public string Origin => (_remoteCaller is { } caller ? $"for the remote caller {caller}, " : _activity is null ? "" : $"in \"{_activity}\", ")
        + (_firstSql is { } sql ? $"with \"{(sql.Length > OriginLengthMax ? sql[..OriginLengthMax] + "..." : sql)}\"" : "without a statement");

    public LoggedStatement this[int position] => _writes[position].Statement;

    public void OnStatement(string sql, string? remoteCaller) => (_remoteCaller, _firstSql) = (remoteCaller, _firstSql ?? sql);

    /// <summary>Adds a write. Returns false if the transaction would become larger than a limit.</summary>
    public bool TryAdd(LoggedStatement statement, TimeSpan time, int bytesMax)
    {
        int? earlier = _positions.TryGetValue(statement.Sql, out int position) && position < Count && this[position].Sql == statement.Sql ? position : null;
        byte[] json = TransactionJson.Write(statement, earlier);
        if ((long)Bytes + json.Length + 1 > bytesMax) return false;
        if (earlier is null) _positions[statement.Sql] = Count;

        // The application may reuse its arrays, and a later replay needs the values as they are now.
        object?[] values = Array.ConvertAll(statement.Values, static value => value is byte[] blob ? blob.Clone() : value);
        _writes.Add((statement with { Values = values }, json, time));
        (Bytes, WriteTime) = (Bytes + json.Length + 1, WriteTime + time);
        return true;
    }

    /// <summary>Returns the position of the innermost savepoint with a name.</summary>
    public int FindSavepoint(string name) =>
        Savepoints.FindLastIndex(savepoint => savepoint.Name.Equals(name, StringComparison.OrdinalIgnoreCase)) is >= 0 and var position ? position
        : throw new SqliteException($"SQLite Error 1: 'no such savepoint: {name}'.", raw.SQLITE_ERROR);

    /// <summary>Removes the writes and the savepoints after a savepoint.</summary>
    public void RollBackTo(int savepoint)
    {
        for (; Count > Savepoints[savepoint].Writes; _writes.RemoveAt(Count - 1))
            (Bytes, WriteTime) = (Bytes - _writes[^1].Json.Length - 1, WriteTime - _writes[^1].Time);
        Release(savepoint + 1);
    }

    /// <summary>Removes a savepoint and those after it.</summary>
    public void Release(int savepoint) => Savepoints.RemoveRange(savepoint, Savepoints.Count - savepoint);

    public ReadOnlyMemory<byte> ToJson() => TransactionJson.Join(_writes.Select(static write => write.Json));
}
