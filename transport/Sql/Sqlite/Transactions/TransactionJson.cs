using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using DEngine.Core.StateMachine.Locks;

namespace DEngine.Sqlite;

/// <summary>
/// The format of the transactions in a <see cref="CommitCommand"/>, as of feature level 0.9. A transaction is an array of statements. A statement has its SQL
/// or the position of an earlier one with the same SQL, its hash, its inputs or an empty array, and its values.
/// <code>[["INSERT INTO t VALUES (?1)",51,[],"a"],[0,-7,[],"b"],["UPDATE t SET at = unixepoch()",12,[1798761600000,0,0,0]]]</code>
/// </summary>
internal static class TransactionJson
{
    private static readonly JsonWriterOptions Compact = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, SkipValidation = true };

    /// <param name="statement">The statement.</param>
    /// <param name="earlier">The position of a statement with the same SQL, or null if there is none.</param>
    public static byte[] Write(LoggedStatement statement, int? earlier)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using var json = new Utf8JsonWriter(buffer, Compact);
        json.WriteStartArray();
        if (earlier is { } position) json.WriteNumberValue(position);
        else json.WriteStringValue(statement.Sql);
        json.WriteNumberValue(statement.Hash);
        json.WriteStartArray();
        if (statement.Inputs is var inputs && inputs != default)
        {
            foreach (long input in (ReadOnlySpan<long>)[inputs.DateMs, inputs.Seed, inputs.LastRowid, inputs.Changes]) json.WriteNumberValue(input);
        }

        json.WriteEndArray();
        foreach (object? value in statement.Values) ValueJson.Write(json, value);
        json.WriteEndArray();
        json.Flush();
        return buffer.WrittenSpan.ToArray();
    }

    /// <summary>Returns a transaction, given the result of <see cref="Write"/> for each of its statements.</summary>
    public static ReadOnlyMemory<byte> Join(IEnumerable<byte[]> statements)
    {
        var buffer = new ArrayBufferWriter<byte>();
        buffer.Write("["u8);
        foreach (byte[] statement in statements)
        {
            if (buffer.WrittenCount > 1) buffer.Write(","u8);
            buffer.Write(statement);
        }

        buffer.Write("]"u8);
        return buffer.WrittenMemory;
    }

    /// <summary>Reads the transactions in the JSON of a commit.</summary>
    /// <exception cref="JsonException">The JSON is not a valid commit.</exception>
    public static List<List<LoggedStatement>> Read(ReadOnlySpan<byte> json)
    {
        var reader = new Utf8JsonReader(json);
        using var document = JsonDocument.ParseValue(ref reader);
        try
        {
            return [.. document.RootElement.EnumerateArray().Skip(1).Select(ReadTransaction)];
        }
        catch (Exception failure) when (failure is InvalidOperationException or FormatException or KeyNotFoundException or ArgumentException)
        {
            throw new JsonException($"The command is not a list of transactions: {failure.Message}", failure);
        }
    }

    private static List<LoggedStatement> ReadTransaction(JsonElement transaction)
    {
        List<LoggedStatement> statements = [];
        foreach (JsonElement item in transaction.EnumerateArray())
        {
            if (item.GetArrayLength() < 3 || item[2].GetArrayLength() is not (0 or 4)) throw new FormatException("A statement is incomplete.");
            string sql = item[0].ValueKind == JsonValueKind.String ? item[0].GetString()! : statements[item[0].GetInt32()].Sql;
            JsonElement inputs = item[2];
            statements.Add(new LoggedStatement(
                sql, [.. item.EnumerateArray().Skip(3).Select(ValueJson.Read)],
                inputs.GetArrayLength() == 0 ? default : new(inputs[0].GetInt64(), inputs[1].GetInt64(), inputs[2].GetInt64(), inputs[3].GetInt64()),
                item[1].GetInt32()));
        }

        return statements;
    }
}
