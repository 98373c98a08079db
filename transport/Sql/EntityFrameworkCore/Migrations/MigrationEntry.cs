using System.Transactions;
using DEngine.Sqlite;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Storage;

namespace DEngine.EntityFrameworkCore;

/// <summary>The commands of a migration, which are sent as one atomic log entry.</summary>
internal sealed class MigrationEntry(DataSourceConnection connection, IEnumerable<MigrationCommand> commands)
{
    private readonly string[] _scripts = [.. commands.Select(static command => command.CommandText)];

    /// <summary>Gets or sets SQL that runs first, and creates what <see cref="Condition"/> reads.</summary>
    public string Preparation { get; set; } = "";

    /// <summary>Gets or sets a query that returns a row if the migration has already run. The entry then does nothing, so a retry is safe.</summary>
    public string? Condition { get; set; }

    /// <returns>False if another instance has already run the migration.</returns>
    public async Task<bool> RunAsync(bool blocks, CancellationToken cancellationToken)
    {
        using var scope = new TransactionScope(TransactionScopeOption.Suppress, TransactionScopeAsyncFlowOption.Enabled);
        string text = string.Join(Environment.NewLine, _scripts.Select(Terminate));
        IRelationalCommand template = connection.Context.GetService<IRawSqlCommandBuilder>().Build(text);
        await connection.OpenAsync(blocks, cancellationToken).ConfigureAwait(false);
        try
        {
            using var command = new CombinedCommand(connection, template, values: null, CommandSource.Migrations);
            bool hasRun = true;
            await command.ExecuteNonQueryAsync(
                async () =>
                {
                    // The original commands need not be split again, so a comment at the end of one cannot hide its terminator.
                    string[] final = command.Command.CommandText.TrimEnd() == text ? _scripts : [command.Command.CommandText];
                    hasRun = await SendAsync(final, command.LockTimeout, blocks, cancellationToken).ConfigureAwait(false);
                    return 0;
                },
                blocks, cancellationToken).ConfigureAwait(false);
            return hasRun;
        }
        finally
        {
            await connection.CloseAsync(blocks).ConfigureAwait(false);
        }
    }

    private static string Terminate(string sql) => sql.TrimEnd() is [.., ';'] complete ? complete : $"{sql.TrimEnd()}{Environment.NewLine};";

    private async Task<bool> SendAsync(string[] scripts, TimeSpan lockTimeout, bool blocks, CancellationToken cancellationToken)
    {
        DatabaseSession session = connection.Replicated.Session;
        var script = new ScriptBuilder();
        string mark = $"{CommandFormat.SenderMark}{Guid.NewGuid():N} */";
        script.AddScript(Preparation);
        if (Condition is not null) script.StopIf($"{mark} {Condition}");
        foreach (string sql in scripts) script.AddScript(sql);
        StatementList list = script.Build();
        if (list.Steps.Count == 0) return true;

        // A remote program has no replica that could tell it the outcome of an attempt. It reports an unknown one, and is safe to run again.
        if (Condition is null || connection.Replicated.Source.Client is not { } client)
            return !script.HasStopped(await AttemptAsync().ConfigureAwait(false));

        // An attempt whose outcome was unknown may have run, and then makes the next one stop. This node's replica sees which one it was.
        bool hasRunEarlier = false;
        var local = (EntityFrameworkDatabase)client.Database.Local;
        local.MigrationApplied += Observe;
        try
        {
            // After a halt, a retry would only halt the database again as soon as an operator has skipped the migration.
            List<object?>[] reply = await client.RetryAsync(AttemptAsync, retriesWhileHalted: false, blocks, cancellationToken).ConfigureAwait(false);
            return !script.HasStopped(reply) || Volatile.Read(ref hasRunEarlier);
        }
        finally
        {
            local.MigrationApplied -= Observe;
        }

        ValueTask<List<object?>[]> AttemptAsync() => session.SendAsync(list, lockTimeout, blocks, cancellationToken);

        void Observe(StatementList applied, List<object?>[] reply)
        {
            if (applied.Statements.Any(statement => statement.Sql.StartsWith(mark, StringComparison.Ordinal)) && !script.HasStopped(reply))
                Volatile.Write(ref hasRunEarlier, true);
        }
    }
}
