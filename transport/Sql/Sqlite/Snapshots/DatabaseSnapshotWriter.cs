using System.Buffers;
using System.Buffers.Binary;
using DEngine.Core.StateMachine;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>
/// Writes a database as SQL and rows, inside a read transaction. Rows are written in key order instead of as pages, so equal databases produce equal bytes
/// regardless of their file layout.
/// </summary>
internal sealed class DatabaseSnapshotWriter : IStateCapture
{
    private const int PieceBytes = 64 << 10;

    private readonly DatabaseDirectory? _directory;
    private readonly ReaderSet? _readers;
    private readonly bool _includesEverything;
    private readonly SqliteConnection? _connection;
    private readonly MemoryStream _buffer = new();
    private readonly BinaryWriter _writer;
    private readonly IEnumerator<SnapshotRecordKind> _records;
    private int _sent;
    private bool _isDisposed;

    /// <param name="directory">The database, or null for the initial state.</param>
    /// <param name="readers">The other readers of the database, or null if it is not open.</param>
    /// <param name="includesEverything">
    /// Whether to also write the receipts, which are this node's records of what it has applied. Replicas cannot compare such a snapshot.
    /// </param>
    public DatabaseSnapshotWriter(DatabaseDirectory? directory, ReaderSet? readers = null, bool includesEverything = false)
    {
        _writer = new BinaryWriter(_buffer);
        _writer.Write(DatabaseSnapshotFormat.Header);
        _records = WriteRecords().GetEnumerator();
        if (directory is null) return;

        (_directory, _readers, _includesEverything) = (directory, readers, includesEverything);
        directory.AddUser();
        readers?.AddSnapshot();
        try
        {
            _connection = Connections.Open(directory.DatabasePath, SqliteOpenMode.ReadOnly);
            _connection.BeginRead();
            if (readers is not null) NewestReceipt = _connection.SelectNumber(WriteConnection.NewestReceiptSql);
        }
        catch (SqliteException failure)
        {
            Dispose();
            throw SqliteErrors.ToLocalFailure(failure, directory.DatabasePath);
        }
    }

    /// <summary>Gets the action to run when the last piece has been read.</summary>
    public Action? OnCompleted { get; init; }

    /// <summary>Gets the number of the newest receipt in the captured state of an open database.</summary>
    public long NewestReceipt { get; }

    public bool WriteNext(IBufferWriter<byte> output)
    {
        if (_sent == _buffer.Length) _buffer.SetLength(_sent = 0);
        try
        {
            while (_buffer.Length < PieceBytes && WriteRecord())
            {
            }
        }
        catch (SqliteException failure)
        {
            throw SqliteErrors.ToLocalFailure(failure, _directory!.DatabasePath);
        }

        int length = (int)Math.Min(_buffer.Length - _sent, 2 * PieceBytes);
        output.Write(_buffer.GetBuffer().AsSpan(_sent, length));
        _sent += length;
        if (length == 0) OnCompleted?.Invoke();
        return length > 0;
    }

    public void Dispose()
    {
        if (_isDisposed) return;
        _isDisposed = true;
        _records.Dispose();
        _writer.Dispose();
        _connection?.Dispose();
        _readers?.RemoveSnapshot();
        _directory?.RemoveUser();
    }

    private bool WriteRecord()
    {
        int start = (int)_buffer.Length;
        _writer.Write(0);
        _writer.Write((byte)0);
        if (!_records.MoveNext())
        {
            _buffer.SetLength(start);
            return false;
        }

        Span<byte> record = _buffer.GetBuffer().AsSpan(start..(int)_buffer.Length);
        BinaryPrimitives.WriteInt32LittleEndian(record, record.Length - sizeof(int));
        record[sizeof(int)] = (byte)_records.Current;
        return true;
    }

    /// <summary>Each step writes the content of one record, and yields its kind.</summary>
    private IEnumerable<SnapshotRecordKind> WriteRecords()
    {
        if (_connection?.SelectNumber("PRAGMA user_version") is > 0 and long version)
        {
            yield return Statement($"PRAGMA user_version = {version}");
            var rules = RuleSet.RecordedIn(_connection);
            if (rules.SnapshotsStoredColumns) yield return Statement(RuleSet.RecordSql);
            foreach (SnapshotRecordKind record in WriteSchema(_connection)) yield return record;
            foreach (TableLayout table in TableLayout.ReadAll(_connection))
            {
                foreach (SnapshotRecordKind record in WriteRows(_connection, table, rules.SnapshotsStoredColumns || _includesEverything)) yield return record;
            }

            // Inserting the rows has set the AUTOINCREMENT counters, but the stored ones may be higher.
            yield return Statement("DELETE FROM sqlite_sequence");
            foreach (SnapshotRecordKind record in WriteRows(_connection, TableLayout.Read(_connection, "sqlite_sequence"))) yield return record;
        }

        if (_includesEverything && _connection is not null)
        {
            foreach (SnapshotRecordKind record in WriteRows(_connection, TableLayout.Read(_connection, WriteConnection.ReceiptTable))) yield return record;
        }

        yield return SnapshotRecordKind.End;
    }

    /// <summary>The order of creation is kept, because it decides the order of triggers, and which of two equally good indexes a query uses.</summary>
    private IEnumerable<SnapshotRecordKind> WriteSchema(SqliteConnection connection)
    {
        foreach (SchemaObject item in SchemaObject.ReadWhere(connection, $"sql IS NOT NULL AND name NOT IN {TableLayout.SpecialTables}"))
        {
            // CREATE VIRTUAL TABLE would also create and fill the tables that hold its data, which the snapshot contains as ordinary tables.
            yield return Statement(item.IsVirtual ? "INSERT INTO sqlite_schema VALUES ('table', ?1, ?1, 0, ?2)" : item.Sql);
            if (!item.IsVirtual) continue;
            DatabaseSnapshotFormat.WriteText(_writer, item.Name);
            DatabaseSnapshotFormat.WriteText(_writer, item.Sql);
            yield return SnapshotRecordKind.Row;
        }
    }

    private IEnumerable<SnapshotRecordKind> WriteRows(SqliteConnection connection, TableLayout table, bool withStoredColumns = false)
    {
        yield return Statement(table.InsertSql(withStoredColumns));
        bool isUtf16 = connection.Select("PRAGMA encoding", static row => row.GetString(0)) is not ["UTF-8"];
        using sqlite3_stmt rows = connection.Prepare(table.SelectSql(withStoredColumns));
        int result, columns = raw.sqlite3_column_count(rows);
        while ((result = raw.sqlite3_step(rows)) == raw.SQLITE_ROW)
        {
            for (int column = 0; column < columns; column++)
            {
                // Only an imported file can be in UTF-16. Asking for the length makes SQLite convert the text to UTF-8.
                if (isUtf16 && raw.sqlite3_column_type(rows, column) == raw.SQLITE_TEXT) raw.sqlite3_column_bytes(rows, column);
                DatabaseSnapshotFormat.WriteValue(_writer, rows, column);
            }

            yield return SnapshotRecordKind.Row;
        }

        connection.Check(result);
    }

    private SnapshotRecordKind Statement(string sql)
    {
        _writer.Write(sql);
        return SnapshotRecordKind.Statement;
    }
}
