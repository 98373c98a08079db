using System.Globalization;
using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite;

/// <summary>The SQL of one call of a <see cref="DatabaseWriter"/>: its statements, and the arguments that they need.</summary>
internal sealed class SqlScript : IDisposable
{
    private const int MaxReusableStatements = 32;

    private readonly List<ScriptStatement> _statements = [];

    /// <summary>The highest position that is written as <c>IN (?1)</c>.</summary>
    private int _highestSingleItemListPosition;
    private int _positions;
    private string? _firstName;

    /// <exception cref="SqliteException">The SQL cannot be replicated.</exception>
    /// <exception cref="InvalidOperationException">The SQL uses parameters in a way that is not supported.</exception>
    public SqlScript(string sql, SqlScope scope, RuleSet rules)
    {
        SqlText.RejectNul(sql);
        foreach (List<SqlToken> tokens in SqlTokenizer.ReadStatements(sql))
        {
            StatementKind kind = StatementClassifier.Classify(tokens, scope, rules);
            _statements.Add(new ScriptStatement(kind, sql[tokens[0].Start..tokens[^1].End], ReadParameters(tokens)));
        }

        if (_positions > 0 && _firstName is not null)
            throw new InvalidOperationException($"The SQL mixes positional parameters with the named parameter {_firstName}. Use one kind in each call.");
        IsReusable = _statements.Count <= MaxReusableStatements && _statements.TrueForAll(static statement => statement.Kind == StatementKind.Data);
    }

    public IReadOnlyList<ScriptStatement> Statements => _statements;

    /// <summary>Gets whether the statements stay prepared. A long script, such as a dump, frees each one when it has run.</summary>
    public bool IsReusable { get; }

    /// <summary>Checks that the arguments fit the parameters.</summary>
    /// <returns>The source of the named values, or null if the SQL has no named parameters.</returns>
    public object? MatchArguments(object?[] arguments)
    {
        if (_firstName is not null)
        {
            return arguments is [{ } source] && NamedValues.IsSource(source) ? source : throw new InvalidOperationException(
                $"The parameter {_firstName} has no value. Pass one object or dictionary that has the named values, as in new {{ {_firstName[1..]} }}. "
                + "To run the SQL for several objects, call it once for each.");
        }

        if (_positions > arguments.Length)
            throw new InvalidOperationException(
                $"A parameter in the SQL has no value. The SQL uses {_positions} arguments, as ?1, ?2 and so on or as ?, and the call has {arguments.Length}.");

        // An array of objects cannot be told from separate arguments, so it is rejected only in the pattern IN (?1).
        if (arguments.Length > Math.Max(_positions, 1)
            && (arguments.GetType() != typeof(object[]) || (_highestSingleItemListPosition == _positions && _positions > 0)))
            throw new ArgumentException(
                $"The SQL uses {_positions} of {arguments.Length} arguments, because C# passes each element of an array as a separate argument. "
                + NamedValues.ListAdvice);
        return null;
    }

    /// <inheritdoc cref="PreparedStatement.Measure"/>
    public long Measure()
    {
        long bytes = 0;
        foreach (ScriptStatement statement in _statements) bytes += statement.Prepared?.Measure() ?? 0;
        return bytes;
    }

    public void Dispose() => _statements.ForEach(static statement => statement.Release());

    private ParameterUse[] ReadParameters(List<SqlToken> tokens)
    {
        List<ParameterUse>? uses = null;
        for (int i = 1; i < tokens.Count; i++)
        {
            SqlToken token = tokens[i];
            if (token.Kind != TokenKind.Parameter) continue;
            bool isList = tokens[i - 1].Is("IN");
            Parameter parameter;
            if (token.Span[0] == '?')
            {
                if (isList) throw new InvalidOperationException($"A positional parameter cannot be a list. {NamedValues.ListAdvice}");
                parameter = new Parameter(ReadPosition(token), Name: null, IsList: false);
                if (i > 1 && i + 1 < tokens.Count && tokens[i - 2].Is("IN") && tokens[i - 1].Is('(') && tokens[i + 1].Is(')'))
                    _highestSingleItemListPosition = Math.Max(_highestSingleItemListPosition, parameter.Position);
            }
            else
            {
                parameter = new Parameter(Position: 0, token.Value, isList);
                _firstName ??= parameter.Name;
            }

            (uses ??= []).Add(new ParameterUse(parameter, token.Start - tokens[0].Start, token.End - tokens[0].Start));
        }

        return uses?.ToArray() ?? [];
    }

    /// <summary>As in SQLite, a bare question mark follows the highest number so far. The numbers continue through all statements of the call.</summary>
    private int ReadPosition(SqlToken token)
    {
        if (token.Span.Length == 1) return ++_positions;
        if (!ushort.TryParse(token.Span[1..], CultureInfo.InvariantCulture, out ushort position) || position == 0)
            throw new InvalidOperationException($"{token.Value} is not a valid parameter. Number parameters as ?1, ?2 and so on.");
        _positions = Math.Max(_positions, position);
        return position;
    }
}
