using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace DEngine.Sqlite;

/// <summary>
/// The format of a <see cref="StatementList"/> in the log, as of feature level 0.8. A statement is its action, its SQL and its series. A step is the position
/// of its statement, and its values. <c>[step,column]</c> is a <see cref="ReturnedValue"/>.
/// <code>{"sql":[["Return","INSERT INTO t (parent) VALUES (?1) RETURNING id",0]],"run":[[0,null],[0,[0,0]]]}</code>
/// </summary>
internal static class StatementListJson
{
    /// <summary>The default encoder would write six bytes for each quote and each letter outside ASCII.</summary>
    private static readonly JsonWriterOptions Compact = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, SkipValidation = true };

    public static ReadOnlySpan<byte> Write(StatementList list)
    {
        var buffer = new ArrayBufferWriter<byte>(1024);
        using var json = new Utf8JsonWriter(buffer, Compact);
        json.WriteStartObject();
        json.WriteStartArray("sql"u8);
        foreach (SqlStatement statement in list.Statements) Write(json, statement);
        json.WriteEndArray();
        json.WriteStartArray("run"u8);
        foreach (StatementStep step in list.Steps) Write(json, step);
        json.WriteEndArray();
        json.WriteEndObject();
        json.Flush();
        return buffer.WrittenSpan;
    }

    /// <exception cref="JsonException">The JSON is not a valid list.</exception>
    public static StatementList Read(ListKind kind, ReadOnlySpan<byte> json)
    {
        var reader = new Utf8JsonReader(json);
        try
        {
            Require(Next(ref reader) == JsonTokenType.StartObject);
            List<SqlStatement> statements = [];
            List<StatementStep> steps = [];
            List<object?> values = [];
            int seriesCount = 0;
            for (BeginArray(ref reader, "sql"u8); HasItem(ref reader);) statements.Add(ReadStatement(ref reader, kind, ref seriesCount));
            for (BeginArray(ref reader, "run"u8); HasItem(ref reader);) steps.Add(ReadStep(ref reader, statements, steps, values));
            Require(Next(ref reader) == JsonTokenType.EndObject);
            return new StatementList(kind, statements, steps);
        }
        catch (Exception failure) when (failure is InvalidOperationException or FormatException)
        {
            throw new JsonException($"The command is not a list of statements: {failure.Message}", failure);
        }
    }

    private static void Write(Utf8JsonWriter json, SqlStatement statement)
    {
        json.WriteStartArray();
        json.WriteStringValue(statement.Action.ToString());
        json.WriteStringValue(statement.Sql);
        foreach (int series in statement.Series) json.WriteNumberValue(series);
        json.WriteEndArray();
    }

    private static void Write(Utf8JsonWriter json, StatementStep step)
    {
        json.WriteStartArray();
        json.WriteNumberValue(step.Statement);
        foreach (object? value in step.Values)
        {
            if (value is not ReturnedValue returned)
            {
                ValueJson.Write(json, value);
                continue;
            }

            json.WriteStartArray();
            json.WriteNumberValue(returned.Step);
            json.WriteNumberValue(returned.Column);
            json.WriteEndArray();
        }

        json.WriteEndArray();
    }

    /// <summary>The series must be numbered in the order of their first use, which bounds their number by the size of the command.</summary>
    private static SqlStatement ReadStatement(ref Utf8JsonReader reader, ListKind kind, ref int seriesCount)
    {
        Require(reader.TokenType == JsonTokenType.StartArray && HasItem(ref reader));
        Require(Enum.TryParse(reader.GetString(), out StatementAction action) && Enum.IsDefined(action) && HasItem(ref reader));
        string sql = reader.GetString() ?? "";
        List<int> series = [];
        while (HasItem(ref reader))
        {
            series.Add(reader.GetInt32());
            Require(series[^1] >= 0 && series[^1] <= seriesCount);
            if (series[^1] == seriesCount) seriesCount++;
        }

        Require(action is not (StatementAction.Count or StatementAction.Stop) || series.Count == 1);
        Require(action is not (StatementAction.ForeignKeysOn or StatementAction.ForeignKeysOff) || kind == ListKind.Schema);
        return new SqlStatement(action, sql, [.. series]);
    }

    private static StatementStep ReadStep(ref Utf8JsonReader reader, List<SqlStatement> statements, List<StatementStep> earlier, List<object?> values)
    {
        Require(reader.TokenType == JsonTokenType.StartArray);
        int statement = NextNumber(ref reader);
        Require((uint)statement < statements.Count);
        for (values.Clear(); HasItem(ref reader);)
            values.Add(reader.TokenType == JsonTokenType.StartArray ? ReadReturnedValue(ref reader, statements, earlier) : ValueJson.Read(ref reader));
        return new StatementStep(statement, [.. values]);
    }

    private static ReturnedValue ReadReturnedValue(ref Utf8JsonReader reader, List<SqlStatement> statements, List<StatementStep> earlier)
    {
        var value = new ReturnedValue(NextNumber(ref reader), NextNumber(ref reader));
        Require(!HasItem(ref reader) && (uint)value.Step < earlier.Count);
        Require(statements[earlier[value.Step].Statement] is { Action: StatementAction.Return } source && (uint)value.Column < source.Series.Length);
        return value;
    }

    private static void BeginArray(ref Utf8JsonReader reader, ReadOnlySpan<byte> name) =>
        Require(Next(ref reader) == JsonTokenType.PropertyName && reader.ValueTextEquals(name) && Next(ref reader) == JsonTokenType.StartArray);

    /// <summary>Moves to the next item of an array, or to its end.</summary>
    private static bool HasItem(ref Utf8JsonReader reader) => Next(ref reader) != JsonTokenType.EndArray;

    private static int NextNumber(ref Utf8JsonReader reader)
    {
        Require(Next(ref reader) == JsonTokenType.Number);
        return reader.GetInt32();
    }

    private static JsonTokenType Next(ref Utf8JsonReader reader)
    {
        Require(reader.Read());
        return reader.TokenType;
    }

    private static void Require(bool condition)
    {
        if (!condition) throw new JsonException("The command is not a valid list of statements.");
    }
}
