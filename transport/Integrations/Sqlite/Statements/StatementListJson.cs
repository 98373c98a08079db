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
        using var document = JsonDocument.ParseValue(ref reader);
        try
        {
            Require(document.RootElement.GetPropertyCount() == 2);
            List<SqlStatement> statements = [];
            List<StatementStep> steps = [];
            int seriesCount = 0;
            foreach (JsonElement item in document.RootElement.GetProperty("sql"u8).EnumerateArray()) statements.Add(ReadStatement(item, kind, ref seriesCount));
            foreach (JsonElement item in document.RootElement.GetProperty("run"u8).EnumerateArray()) steps.Add(ReadStep(item, statements, steps));
            return new StatementList(kind, statements, steps);
        }
        catch (Exception failure) when (failure is InvalidOperationException or FormatException or KeyNotFoundException)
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
    private static SqlStatement ReadStatement(JsonElement item, ListKind kind, ref int seriesCount)
    {
        Require(item.GetArrayLength() >= 2);
        Require(Enum.TryParse(item[0].GetString(), out StatementAction action) && Enum.IsDefined(action));
        int[] series = [.. item.EnumerateArray().Skip(2).Select(static number => number.GetInt32())];
        foreach (int number in series)
        {
            Require(number >= 0 && number <= seriesCount);
            if (number == seriesCount) seriesCount++;
        }

        Require(action is not (StatementAction.Count or StatementAction.Stop) || series.Length == 1);
        Require(action is not (StatementAction.ForeignKeysOn or StatementAction.ForeignKeysOff) || kind == ListKind.Schema);
        return new SqlStatement(action, item[1].GetString() ?? "", series);
    }

    private static StatementStep ReadStep(JsonElement item, List<SqlStatement> statements, List<StatementStep> earlier)
    {
        JsonElement.ArrayEnumerator parts = item.EnumerateArray();
        Require(parts.MoveNext());
        var step = new StatementStep(parts.Current.GetInt32(), new object?[item.GetArrayLength() - 1]);
        Require((uint)step.Statement < statements.Count);
        for (int i = 0; parts.MoveNext(); i++)
        {
            JsonElement value = parts.Current;
            step.Values[i] = value.ValueKind == JsonValueKind.Array ? ReadReturnedValue(value, statements, earlier) : ValueJson.Read(value);
        }

        return step;
    }

    private static ReturnedValue ReadReturnedValue(JsonElement item, List<SqlStatement> statements, List<StatementStep> earlier)
    {
        Require(item.GetArrayLength() == 2);
        var value = new ReturnedValue(item[0].GetInt32(), item[1].GetInt32());
        Require((uint)value.Step < earlier.Count);
        Require(statements[earlier[value.Step].Statement] is { Action: StatementAction.Return } source && (uint)value.Column < source.Series.Length);
        return value;
    }

    private static void Require(bool condition)
    {
        if (!condition) throw new JsonException("The command is not a valid list of statements.");
    }
}
