using System.Buffers;
using DEngine.Core.StateMachine;
using Microsoft.Data.Sqlite;

namespace ReplicatedSqlite;

/// <summary>
/// A capture: a read transaction that writes the database as SQL. It writes rows in the order of their keys, and not pages, so equal databases give equal bytes
/// however their files are laid out. Each piece is one statement, followed by the parameters of each of its runs.
/// </summary>
internal sealed class DumpWriter : IStateCapture
{
    private const int PieceBytes = 64 << 10;

    private readonly Database.Reader _reader;
    private readonly MemoryStream _piece = new();
    private readonly IEnumerator<MemoryStream> _pieces;

    public DumpWriter(Database.Reader reader)
    {
        _reader = reader;
        try
        {
            // The transaction takes its moment at its first read, which has to be now.
            Select("BEGIN");
            _pieces = Pieces(Select("SELECT type, name, sql FROM sqlite_schema WHERE sql IS NOT NULL ORDER BY rowid")).GetEnumerator();
        }
        catch
        {
            reader.Dispose();
            throw;
        }
    }

    public bool WriteNext(IBufferWriter<byte> output)
    {
        if (!_pieces.MoveNext()) return false;
        output.Write(_piece.GetBuffer().AsSpan(0, (int)_piece.Length));
        return true;
    }

    public void Dispose()
    {
        _pieces.Dispose();
        _reader.Dispose();
    }

    private static string Quoted(string name) => $"\"{name.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";

    private IEnumerable<MemoryStream> Pieces(List<string[]> schema)
    {
        // SQLite makes its own tables itself. Triggers come last, so that filling the tables does not fire them.
        ILookup<bool, string[]> isOwn = schema.ToLookup(item => item[1].StartsWith("sqlite_", StringComparison.Ordinal));
        foreach (string[] item in isOwn[false].Where(item => item[0] != "trigger")) yield return Statement(item[2]);
        foreach (MemoryStream piece in isOwn[false].Where(item => item[0] == "table").SelectMany(table => RowsOf(table[1]))) yield return piece;
        if (isOwn[true].Any(table => table[1] == "sqlite_sequence") && Select("SELECT name FROM sqlite_sequence").Count > 0)
        {
            // The counters of AUTOINCREMENT may be ahead of the rows. Their table stays, empty, when the last table with a counter is dropped.
            yield return Statement("DELETE FROM sqlite_sequence");
            foreach (MemoryStream piece in RowsOf("sqlite_sequence")) yield return piece;
        }

        foreach (string[] item in schema.Where(item => item[0] == "trigger")) yield return Statement(item[2]);
    }

    private IEnumerable<MemoryStream> RowsOf(string table)
    {
        bool hasRowid = Select("SELECT wr FROM pragma_table_list(?1)", table)[0][0] == "0";
        string[] columns = [.. Select("SELECT name FROM pragma_table_info(?1) ORDER BY cid", table).Select(column => Quoted(column[0]))];
        IEnumerable<string> key = Select("SELECT name FROM pragma_table_info(?1) WHERE pk > 0 ORDER BY pk", table).Select(column => Quoted(column[0]));
        if (hasRowid) (columns, key) = (["_rowid_", .. columns], ["_rowid_"]);

        string insert = $"INSERT INTO {Quoted(table)} ({string.Join(", ", columns)}) VALUES ({string.Join(", ", columns.Select((_, i) => $"?{i + 1}"))})";
        using var select = new SqliteCommand($"SELECT {string.Join(", ", columns)} FROM {Quoted(table)} ORDER BY {string.Join(", ", key)}", _reader.Connection);
        using SqliteDataReader rows = select.ExecuteReader();
        var writer = new BinaryWriter(_piece);
        for (bool hasRow = rows.Read(); hasRow;)
        {
            Statement(insert, columns.Length);
            do
            {
                for (int i = 0; i < columns.Length; i++) DumpValue.Write(writer, rows, i);
            }
            while ((hasRow = rows.Read()) && _piece.Length < PieceBytes);
            yield return _piece;
        }
    }

    /// <summary>Begins a new piece.</summary>
    private MemoryStream Statement(string sql, int parameters = 0)
    {
        _piece.SetLength(0);
        var writer = new BinaryWriter(_piece);
        writer.Write(sql);
        writer.Write(parameters);
        return _piece;
    }

    private List<string[]> Select(string sql, string? parameter = null)
    {
        using var command = new SqliteCommand(sql, _reader.Connection);
        if (parameter is not null) command.Parameters.AddWithValue("?1", parameter);
        using SqliteDataReader rows = command.ExecuteReader();
        List<string[]> found = [];
        while (rows.Read()) found.Add([.. Enumerable.Range(0, rows.FieldCount).Select(rows.GetString)]);
        return found;
    }
}
