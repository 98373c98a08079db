using System.Globalization;

namespace DEngine.Sqlite;

/// <summary>Runs a remote caller's save in a transaction, where its limits can stop a statement before it reaches the log.</summary>
internal sealed class RemoteSave(StatementList list, OpenTransaction writer, CallerLimits limits) : StatementRun(list)
{
    /// <summary>The counters start at 0, as they do in a log entry.</summary>
    private readonly ConnectionCounters _counters = new();
    private readonly Dictionary<string, List<NumberedSql>> _parsed = new(StringComparer.Ordinal);

    protected override int Execute(string sql, object?[] values) => BufferedDataReader.CountChanges(Run(sql, values)) is > 0 and var count ? count : 0;

    protected override object?[]? ReadFirstRow(string sql, object?[] values, int columns)
    {
        object?[]? row = Run(sql, values).SelectMany(static result => result.Rows).FirstOrDefault();
        if (row is not null) Array.Resize(ref row, columns);
        return row;
    }

    /// <summary>A transaction could also change the schema, for which a save has not been authorized.</summary>
    private static NumberedSql Validate(TextStatement statement) => statement is { Role: StatementRole.Query } or { ChangesRows: true, ChangesSchema: false }
        ? NumberedSql.From(statement.Sql)
        : throw WriteRules.Reject("A save can only read and change rows. Use a migration.");

    private List<StatementResult> Run(string sql, object?[] values)
    {
        if (!_parsed.TryGetValue(sql, out List<NumberedSql>? statements)) _parsed[sql] = statements = TextParser.Parse(sql).ConvertAll(Validate);
        return statements.ConvertAll(statement => writer.Execute(statement.Sql, statement.FindValues(Find), _counters, limits, limits.Request));

        object? Find(string name) => name is ['?', .. var digits] && int.TryParse(digits, CultureInfo.InvariantCulture, out int number)
            && number > 0 && number <= values.Length ? values[number - 1] : throw new InvalidOperationException($"The parameter {name} has no value.");
    }
}
