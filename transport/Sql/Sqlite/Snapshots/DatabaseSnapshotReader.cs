using System.Buffers;
using DEngine.Core.StateMachine;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>
/// Builds a new database from a snapshot, while the current one keeps serving. It needs no journal, because an incomplete file is never opened.
/// </summary>
/// <param name="directory">An empty directory.</param>
internal sealed class DatabaseSnapshotReader(DatabaseDirectory directory) : IStateRestore
{
    /// <summary>
    /// The rows have already passed their constraints and triggers. The table "unused" makes SQLite create sqlite_sequence, so that it exists on every node.
    /// </summary>
    private static readonly string Setup = $"""
        PRAGMA page_size = {WriteConnection.PageBytes}; PRAGMA auto_vacuum = INCREMENTAL; PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF;
        PRAGMA cache_size = -16384; PRAGMA foreign_keys = OFF; PRAGMA ignore_check_constraints = ON; PRAGMA writable_schema = ON;
        BEGIN;
        CREATE TABLE {WriteConnection.ReceiptTable} (number INTEGER PRIMARY KEY, bytes BLOB NOT NULL);
        CREATE TABLE unused (id INTEGER PRIMARY KEY AUTOINCREMENT);
        DROP TABLE unused;
        """;

    /// <summary>Holds the bytes that do not form a whole record yet.</summary>
    private readonly MemoryStream _buffer = new();
    private SqliteConnection? _connection;
    private sqlite3_stmt? _statement;
    private TableLoader? _table;
    private bool _isComplete, _ownsDirectory = true;

    /// <summary>Creates the initial state in an empty directory, and returns that directory.</summary>
    public static DatabaseDirectory CreateEmpty(DatabaseDirectory directory)
    {
        using var reader = new DatabaseSnapshotReader(directory);
        using var writer = new DatabaseSnapshotWriter(directory: null);
        for (var piece = new ArrayBufferWriter<byte>(); writer.WriteNext(piece); piece.ResetWrittenCount()) reader.Read(piece.WrittenSpan);
        return reader.TakeDirectory();
    }

    public void Read(ReadOnlySpan<byte> piece)
    {
        if (_isComplete) throw new InvalidDataException("The snapshot continues after its end.");
        try
        {
            if (_connection is null)
            {
                if (!piece.StartsWith(DatabaseSnapshotFormat.Header))
                    throw new InvalidDataException("The snapshot was not written by this version of DEngine.Sqlite. Run the program that wrote it.");
                piece = piece[DatabaseSnapshotFormat.Header.Length..];
                _connection = Connections.Open(directory.DatabasePath, SqliteOpenMode.ReadWriteCreate, TemporaryFiles.WithoutReserve(directory.DatabasePath));
                _connection.Configure(raw.SQLITE_DBCONFIG_ENABLE_TRIGGER, false);
                _connection.Run(Setup);
            }

            _buffer.Seek(0, SeekOrigin.End);
            _buffer.Write(piece);
            ReadRecords(_connection);
        }
        catch (SqliteException failure)
        {
            throw SqliteErrors.IsSameOnEveryNode(failure)
                ? new InvalidDataException($"The snapshot cannot be restored: {failure.Message}", failure)
                : SqliteErrors.ToLocalFailure(failure, directory.DatabasePath);
        }
    }

    public void VerifyComplete()
    {
        if (!_isComplete) throw new InvalidDataException("The snapshot is incomplete.");
    }

    /// <summary>Transfers ownership of the complete database to the caller.</summary>
    public DatabaseDirectory TakeDirectory()
    {
        VerifyComplete();
        _ownsDirectory = false;
        return directory;
    }

    public void Dispose()
    {
        _statement?.Dispose();
        _table?.Dispose();
        _connection?.Dispose();
        _buffer.Dispose();
        if (_ownsDirectory) directory.RemoveUser();
        _ownsDirectory = false;
    }

    private void ReadRecords(SqliteConnection connection)
    {
        var reader = new BinaryReader(_buffer);
        int next = 0;
        while (!_isComplete && _buffer.Length - next > sizeof(int))
        {
            _buffer.Position = next;
            int length = reader.ReadInt32();
            if (length < 1) throw new InvalidDataException($"The snapshot has a record of {length} bytes.");
            if (length > _buffer.Length - _buffer.Position) break;
            next += sizeof(int) + length;
            ReadRecord(connection, reader);
        }

        if (next == 0) return;
        _buffer.GetBuffer().AsSpan(next..(int)_buffer.Length).CopyTo(_buffer.GetBuffer());
        _buffer.SetLength(_buffer.Length - next);
    }

    private void ReadRecord(SqliteConnection connection, BinaryReader reader)
    {
        switch ((SnapshotRecordKind)reader.ReadByte())
        {
            case SnapshotRecordKind.Statement:
                EndStatement();
                string sql = reader.ReadString();
                if ((_table = TableLoader.TryCreate(connection, sql)) is not null) break;
                _statement = connection.Prepare(sql);
                if (raw.sqlite3_bind_parameter_count(_statement) == 0) connection.Run(_statement);
                break;
            case SnapshotRecordKind.Row when _table is not null:
                _table.Insert(reader);
                break;
            case SnapshotRecordKind.Row when _statement is not null:
                for (int i = 1, count = raw.sqlite3_bind_parameter_count(_statement); i <= count; i++)
                    DatabaseSnapshotFormat.BindValue(reader, connection, _statement, i);
                connection.Run(_statement);
                break;
            case SnapshotRecordKind.End:
                Complete(connection);
                break;
            case var kind:
                throw new InvalidDataException($"The snapshot has an unexpected record of kind {kind}.");
        }
    }

    private void EndStatement()
    {
        _statement?.Dispose();
        _table?.Complete();
        (_statement, _table) = (null, null);
    }

    /// <summary>
    /// Flushes the file here, because this is not the event loop, and because SQLite holds no lock on the file once the connection is closed.
    /// </summary>
    private void Complete(SqliteConnection connection)
    {
        EndStatement();
        connection.Run("COMMIT; PRAGMA journal_mode = WAL");
        connection.Dispose();
        if (!directory.IsScratch) DatabaseFile.Flush(directory.DatabasePath);
        _isComplete = true;
    }
}
