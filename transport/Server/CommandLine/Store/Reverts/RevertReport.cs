using System.Buffers;
using System.Text;
using System.Text.Json;
using DEngine.Server.CommandLine.Shared;
using DEngine.Server.Http;

namespace DEngine.Server.CommandLine.Reverts;

/// <summary>
/// Prints the output of <c>dengine revert</c>: a line for each key, the plan's totals, and the outcome. In JSON mode, each of these is one line.
/// </summary>
/// <param name="terminal">The terminal to print to.</param>
/// <param name="isJson">Whether to print JSON.</param>
/// <param name="plan">The revert's plan.</param>
/// <param name="again">The command line that runs the same revert again.</param>
/// <param name="undo">The command line that undoes the revert.</param>
internal sealed class RevertReport(Terminal terminal, bool isJson, RevertPlan plan, string again, string undo)
{
    /// <summary>A message that says how far an unfinished revert got, and how to continue or undo it.</summary>
    public string ProgressMessage
    {
        get
        {
            if (plan.Progress.Reverted + plan.KeysInDoubt == 0) return "Nothing was changed.";
            string uncertainNote = plan.KeysInDoubt == 0 ? "" : $", and {plan.KeysInDoubt} more may have been";
            return $"{plan.Progress.Reverted} of {Keys(plan.Count)} were reverted{uncertainNote}.\nto continue: {again}\nto undo: {undo}";
        }
    }

    public void ShowPlan(CancellationToken cancellationToken)
    {
        foreach (RevertChange change in plan.ReadChanges())
        {
            cancellationToken.ThrowIfCancellationRequested();
            ShowKey(NameOf(change.Action), change.Key);
        }

        if (isJson)
        {
            WriteJson(json =>
            {
                json.WriteNumber("revision"u8, plan.Revision);
                json.WriteNumber("undo_revision"u8, plan.UndoRevision);
                foreach (RevertAction action in Enum.GetValues<RevertAction>()) json.WriteNumber(NameOf(action), plan.CountOf(action));
                json.WriteBoolean("atomic"u8, plan.IsAtomic);
            });
            return;
        }

        terminal.Out.WriteLine(plan.Count == 0 ? $"nothing to revert: no key without a lease differs from revision {plan.Revision}"
            : $"back to revision {plan.Revision}: {plan.CountOf(RevertAction.Restore)} to restore, {plan.CountOf(RevertAction.Replace)} to replace, "
                + $"{plan.CountOf(RevertAction.Delete)} to delete");
        if (plan.CountOf(RevertAction.Leased) > 0)
            terminal.Out.WriteLine($"skipped because of a lease, now or at that revision: {Keys(plan.CountOf(RevertAction.Leased))}");
        if (plan.IsAtomic) return;

        // Print these commands before the first write, so that the user has them even if this process is killed.
        terminal.Out.WriteLine("this is not atomic: it takes several revisions, and readers see each of them");
        terminal.Out.WriteLine($"if it is interrupted, continue with: {again}");
        terminal.Out.WriteLine($"or undo it with: {undo}");
    }

    public void ShowConflict(RevertChange change) => ShowKey("conflict", change.Key);

    /// <param name="result">The result of the writes.</param>
    /// <param name="undone">The reverted keys that have changed again.</param>
    /// <returns>The exit code.</returns>
    public int ShowResult(RevertResult result, List<ReadOnlyMemory<byte>> undone)
    {
        foreach (ReadOnlyMemory<byte> key in undone) ShowKey("undone", key);
        if (isJson)
        {
            WriteJson(json =>
            {
                json.WriteNumber("reverted"u8, result.Reverted);
                json.WriteNumber("conflicts"u8, result.Conflicts);
                json.WriteNumber("undone"u8, undone.Count);
                json.WriteNumber("undo_revision"u8, plan.UndoRevision);
            });
        }
        else if (result.Reverted > 0)
        {
            terminal.Out.WriteLine($"{Keys(result.Reverted)} reverted, revision {result.Revision}");
            terminal.Out.WriteLine($"to undo: {undo}");
        }

        if (result.Conflicts > 0)
            terminal.Warn($"{Keys(result.Conflicts)} changed after the plan was made, and kept the other writer's changes. To revert those too: {again}");
        if (undone.Count > 0)
        {
            terminal.Warn($"{Keys(undone.Count)} did not stay reverted, because of another writer. "
                + $"If that is not intended, stop the writer, and revert again: {again}");
        }

        return result.Conflicts + undone.Count == 0 ? ExitCode.Done : ExitCode.No;
    }

    public static string Keys(long count) => count == 1 ? "1 key" : $"{count} keys";

    private static string NameOf(RevertAction action) => action switch
    {
        RevertAction.Restore => "restore",
        RevertAction.Replace => "replace",
        RevertAction.Delete => "delete",
        RevertAction.Leased => "leased",
        _ => throw new ArgumentOutOfRangeException(nameof(action)),
    };

    private void ShowKey(string action, ReadOnlyMemory<byte> key)
    {
        if (!isJson)
        {
            // The key is escaped even for a pipe, so that a key with a line break cannot forge lines in a list that people review.
            terminal.Out.WriteLine($"{action}\t{ScreenText.Show(key.Span)}");
            return;
        }

        WriteJson(json =>
        {
            json.WriteString("action"u8, action);
            JsonResponseWriter.WriteKey(json, key.Span);
        });
    }

    private void WriteJson(Action<Utf8JsonWriter> writeFields)
    {
        ArrayBufferWriter<byte> line = new();
        using (Utf8JsonWriter json = new(line, ApiResponse.WriterOptions))
        {
            json.WriteStartObject();
            writeFields(json);
            json.WriteEndObject();
        }

        terminal.Out.WriteLine(Encoding.UTF8.GetString(line.WrittenSpan));
    }
}
