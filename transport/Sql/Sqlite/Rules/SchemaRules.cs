using DEngine.Protocol.Identity;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>
/// Finds what a schema contains that cannot be replicated, so that it is rejected when it is created, and not by the first command that uses it. No rows are
/// read. A view is accepted as it is, because the rules for SQL do not apply to the queries that read it.
/// </summary>
internal static class SchemaRules
{
    /// <summary>SQLite's messages for something that this build lacks. A trigger that only names a missing table is as valid here as in plain SQLite.</summary>
    /// <remarks>SQLite has no codes for them. They decide whether a migration fails, so SqliteWordingTests pins them.</remarks>
    private static readonly string[] MissingFeatures =
        ["no such function", "unknown function", "no such collation", "no such tokenizer", "should this be a string literal"];

    /// <summary>Returns every reason that the schema cannot be replicated, each as a message for the developer. The connection can be read-only.</summary>
    public static List<string> FindProblems(SqliteConnection connection) => FindProblems(SchemaObject.ReadAll(connection), RuleSet.Of(FeatureLevel.Newest));

    /// <summary>Rejects a migration that has added a problem. One that an earlier release has accepted does not block later migrations.</summary>
    /// <exception cref="SqliteException">The migration must be rolled back.</exception>
    public static void VerifyChanges(SqliteConnection connection, List<SchemaObject> before, RuleSet ruleSet)
    {
        List<SchemaObject> after = SchemaObject.ReadAll(connection);
        if (after.SequenceEqual(before) || FindProblems(after, ruleSet) is not [_, ..] problems) return;
        if (problems.Except(FindProblems(before, ruleSet)).ToList() is [_, ..] added) throw WriteRules.Reject(string.Join(' ', added));
    }

    private static List<string> FindProblems(List<SchemaObject> schema, RuleSet ruleSet)
    {
        List<string> problems = [.. schema.SelectMany(item => FindInText(item, ruleSet).Select(problem => Describe(item, problem)))];

        // Creating the schema again shows whether a snapshot of it can be restored. Virtual tables come first, and create their own shadow tables.
        using SqliteConnection copy = Connections.Open(":memory:", SqliteOpenMode.Memory);
        copy.Run("PRAGMA foreign_keys = OFF");
        List<SchemaObject> created = [];
        HashSet<string> failed = new(StringComparer.OrdinalIgnoreCase);
        foreach (SchemaObject item in schema.OrderBy(static item => item.IsVirtual ? 0 : item.Type is "table" or "view" ? 1 : 2))
        {
            if (failed.Contains(item.Table) || (item.Type == "table" && SchemaColumn.ReadAll(copy, item.Name).Count > 0)) continue;
            if (item.IsVirtual && WriteRules.FindModuleViolation(ModuleOf(item)) is { } violation) problems.Add(Describe(item, violation));
            else if (FindError(() => Create(copy, item)) is not { } error) created.Add(item);
            else Fail(item, error);
        }

        if (ruleSet.RejectsJsonIndexes)
            problems.AddRange(JsonIndexes.Find(copy).Select(static index => $"The index {index} is not supported: {JsonIndexes.Reason}"));
        using var own = new OwnStatements(copy);
        var rules = new WriteRules(new CurrentTimeGuard(copy, own)) { ActiveRules = ruleSet };
        rules.Register(copy);
        HashSet<string> withTriggers = new(created.Where(static item => item.Type == "trigger").Select(static item => item.Table), failed.Comparer);
        foreach (SchemaObject item in created.Where(item => item.Type == "table" || (item.Type == "view" && withTriggers.Contains(item.Name))))
            problems.AddRange(FindProblemsByCompiling(copy, rules, item).Select(problem => Describe(item, problem)));
        return [.. problems.Distinct()];

        void Fail(SchemaObject item, string error)
        {
            problems.Add(Describe(item, Advise(error)));
            if (item.Type is "table" or "view") failed.Add(item.Name);
        }
    }

    /// <summary>Runs only the first statement, as SQLite does when it reads a schema. An imported file can contain more.</summary>
    private static void Create(SqliteConnection copy, SchemaObject item)
    {
        using sqlite3_stmt create = copy.Prepare(item.Sql);
        copy.Run(create);
    }

    private static IEnumerable<string> FindInText(SchemaObject item, RuleSet ruleSet)
    {
        if (item.Type == "view") yield break;
        SqlToken[] tokens = [.. SqlTokenizer.Read(item.Sql)];
        if (SqlText.FindRollback(tokens, ruleSet) is { } rollback) yield return rollback;
        SqlToken previous = default;
        foreach (SqlToken token in tokens)
        {
            // Compiling a trigger does not reveal these reads: the copy lacks the engine's own table, and a pragma is authorized only when it runs.
            if (item.Type == "trigger" && (previous.Is("FROM") || previous.Is("JOIN"))
                && (token.IsName(WriteConnection.ReceiptTable) || token.Value.StartsWith("pragma_", StringComparison.OrdinalIgnoreCase)))
                yield return $"A command cannot read {token.Value}.";
            previous = token;
        }

        foreach (FunctionCall call in item.FindCalls())
        {
            if (SqlFunctions.FindViolation(call.Name, call.Arguments.Count) is { } violation) yield return violation;
            if (call.Modifiers.Any(static modifier => IsLiteral(modifier, DateFunctions.TimeZoneModifiers))) yield return DateFunctions.TimeZoneMessage;
            if (!call.IsRepeatable) continue;
            if (call.Times.Any(static time => IsLiteral(time, DateFunctions.CurrentTimeValues))) yield return DateFunctions.RepeatableMessage;
            if (Array.Exists(DateFunctions.CurrentTimeForms, form => form.Name == call.Name && form.Arguments == call.Arguments.Count))
                yield return $"Without a time value, {call.Name}() means 'now'. {DateFunctions.RepeatableMessage}";
        }
    }

    /// <summary>SQLite compiles a table's defaults and triggers only as part of a statement that writes the table.</summary>
    private static IEnumerable<string> FindProblemsByCompiling(SqliteConnection copy, WriteRules rules, SchemaObject table)
    {
        string name = SqlText.Quote(table.Name);
        if (table.IsVirtual) return Missing([FindError(() => copy.Run($"SELECT * FROM {name}('a')"))]);
        List<string> violations = [];
        List<string?> errors =
        [
            FindError(() => CompileCommand($"INSERT INTO {name} DEFAULT VALUES")), FindError(CompileUpdate),
            FindError(() => CompileCommand($"DELETE FROM {name}")),
        ];
        if (table.Type == "view") return Missing(errors).Concat(violations);

        string?[] otherErrors =
        [
            FindError(() => Compile(TableLayout.Read(copy, table.Name).SelectSql(withStoredColumns: true))),
            FindError(() => Compile($"PRAGMA foreign_key_check({name})")),
        ];
        return Missing(errors).Concat(violations).Concat(otherErrors.OfType<string>());

        void Compile(string sql) => copy.Prepare(sql).Dispose();

        void CompileCommand(string sql)
        {
            rules.Enter(SqlScope.Command);
            try
            {
                Compile(sql);
            }
            finally
            {
                if (rules.Violation is { } violation) violations.Add($"One of its triggers is rejected. {violation}");
                rules.Enter(SqlScope.Package);
            }
        }

        void CompileUpdate()
        {
            IEnumerable<SchemaColumn> columns = SchemaColumn.ReadAll(copy, table.Name).Where(static column => !column.IsGenerated);
            CompileCommand($"UPDATE {name} SET {string.Join(", ", columns.Select(static column => $"{column.QuotedName} = {column.QuotedName}"))}");
        }

        static IEnumerable<string> Missing(List<string?> errors) => errors.OfType<string>().Where(IsMissingFeature).Select(Advise);
    }

    private static string? FindError(Action action)
    {
        try
        {
            action();
            return null;
        }
        catch (SqliteException failure) when (SqliteErrors.IsSameOnEveryNode(failure))
        {
            return failure.Message;
        }
    }

    private static bool IsMissingFeature(string error) => Array.Exists(MissingFeatures, feature => error.Contains(feature, StringComparison.Ordinal));

    private static string Advise(string error) => IsMissingFeature(error) && !error.Contains("string literal", StringComparison.Ordinal)
        ? $"{error} Commands can use only SQLite's own functions, collations and tokenizers. Compute the value in your code."
        : error;

    private static string ModuleOf(SchemaObject table) =>
        SqlTokenizer.Read(table.Sql).SkipWhile(static token => !token.Is("USING")).ElementAtOrDefault(1).Value;

    private static bool IsLiteral(SqlToken[] argument, string[] values) => argument is [{ Kind: TokenKind.Text } text] && text.IsName(values);

    private static string Describe(SchemaObject item, string problem) => $"The {item.Type} {item.Name} is not supported: {problem}";
}
