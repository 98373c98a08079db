using System.Data.Common;
using DEngine.RemoteSql;
using DEngine.Sqlite;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.EntityFrameworkCore.Update;

namespace DEngine.EntityFrameworkCore;

/// <summary>The statements of one save, both as the command that logs and interceptors see, and as the list that the replicas run.</summary>
internal sealed class SaveStatements
{
    private const string LastRowid = "last rowid";

    /// <summary>Separates the rows in the command's text, so that they can be found again after an interceptor has changed it.</summary>
    private static readonly string Separator = $";{Environment.NewLine}{Environment.NewLine}";

    private static readonly StatementResult OneRowChanged = new([new ResultColumn("1", null)], [[1L]], Changes: 1);

    private readonly string _text;

    public SaveStatements(List<IReadOnlyModificationCommand> rows, DbContext context)
    {
        // EF Core numbers the parameters of each batch from 0.
        if (rows.Count > 1)
        {
            foreach (IColumnModification column in rows.SelectMany(static row => row.ColumnModifications)) column.ResetParameterNames();
        }

        var generator = context.GetService<IUpdateSqlGenerator>();
        var keys = new GeneratedKeys(context.GetService<IUpdateAdapterFactory>().Create());
        IRelationalCommandBuilder builder = context.GetService<IRelationalCommandBuilderFactory>().Create();
        foreach (IReadOnlyModificationCommand row in rows)
        {
            Changes.Add(new RowChange(row, generator, keys));
            keys.AddKeysOf(Changes[^1], step: Changes.Count - 1);
            Changes[^1].AddParameters(builder, Values);
        }

        _text = string.Join(Separator, Changes.Select(static change => change.Sql)) + ";";
        Template = builder.Append(_text).Build();
    }

    public List<RowChange> Changes { get; } = [];

    public IRelationalCommand Template { get; }

    public Dictionary<string, object?> Values { get; } = new(StringComparer.Ordinal);

    /// <summary>Builds the list from the command as the interceptors have left it. Each row is one step, and a last step can return the last rowid.</summary>
    /// <exception cref="InvalidOperationException">SQLite cannot store one of the values, such as NaN.</exception>
    public StatementList BuildList(DbCommand command, bool returnsRowid)
    {
        string[]? changed = command.CommandText == _text ? null : Changes.Count == 1 ? [command.CommandText] : command.CommandText.Split(Separator);
        if (changed is not null && changed.Length != Changes.Count)
        {
            throw new InvalidOperationException(
                "An interceptor has changed the number of statements in a save. On a replicated database, it must keep the empty lines that separate them.");
        }

        var list = new StatementListBuilder();
        Func<string, object?> values = StatementListBuilder.ValuesOf((SqliteParameterCollection)command.Parameters);
        int step = 0;
        try
        {
            for (; step < Changes.Count; step++) Changes[step].AddTo(list, changed?[step], values);
        }
        catch (InvalidOperationException failure)
        {
            failure.Data[StatementCommandType.StepKey] = step;
            throw;
        }

        if (returnsRowid) list.Add(StatementAction.Return, "SELECT last_insert_rowid()", values, LastRowid);
        return list.Build();
    }

    /// <summary>Returns the results that plain SQLite would have given, and updates the connection's counters.</summary>
    public List<StatementResult> ReadReply(StatementList list, List<object?>[] reply, ConnectionCounters counters)
    {
        int[] next = new int[reply.Length];
        List<StatementResult> results = new(Changes.Count);
        var columns = new ResultColumn[]?[list.Statements.Count];
        foreach ((RowChange change, StatementStep step) in Changes.Zip(list.Steps))
        {
            int[] series = list.Statements[step.Statement].Series;
            object?[] row = new object?[series.Length];
            for (int i = 0; i < row.Length; i++) row[i] = reply[series[i]][next[series[i]]++];
            results.Add(change.Action switch
            {
                StatementAction.Check => OneRowChanged,
                StatementAction.Return => new(
                    columns[step.Statement] ??= [.. change.ReturnedColumns.Select(static column => new ResultColumn(column.ColumnName, null))], [row], 1),
                _ => new([], [], change.Source.EntityState == EntityState.Added ? 1 : 0),
            });
        }

        // Each entry starts with the rowid 0, which remains if only tables without rowids have received rows.
        if (list.Steps.Count > Changes.Count && reply[^1] is [long rowid and not 0]) counters.LastRowid = rowid;
        counters.Changes = results[^1].Changes;
        return results;
    }
}
