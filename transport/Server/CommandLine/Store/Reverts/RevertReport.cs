using System.Buffers;
using System.Text;
using System.Text.Json;
using DEngine.Server.CommandLine.Shared;
using DEngine.Server.Http;

namespace DEngine.Server.CommandLine.Reverts;

/// <summary>What <c>dengine revert</c> prints: a line for each key, the plan's totals, and the outcome. As JSON, each of these is one line.</summary>
/// <param name="terminal">Where it prints.</param>
/// <param name="isJson">Whether a program reads it.</param>
/// <param name="plan">Of the revert.</param>
/// <param name="again">The arguments that make the same revert once more.</param>
/// <param name="undo">The arguments that undo it.</param>
internal sealed class RevertReport(Terminal terminal, bool isJson, RevertPlan plan, string again, string undo)
{
    /// <summary>How far a revert has come that has not ended, and what to type.</summary>
    public string Standing
    {
        get
        {
            if (plan.Progress.Reverted + plan.KeysInDoubt == 0) return "Nothing was changed.";
            string doubt = plan.KeysInDoubt == 0 ? "" : $", and {plan.KeysInDoubt} more may have been";
            return $"{plan.Progress.Reverted} of {Keys(plan.Count)} were reverted{doubt}.\nto continue: {again}\nto undo: {undo}";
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

        // These come before the first write, so that they are there if this process is killed.
        terminal.Out.WriteLine("this is not atomic: it takes several revisions, and readers see each of them");
        terminal.Out.WriteLine($"if it is interrupted, continue with: {again}");
        terminal.Out.WriteLine($"or undo it with: {undo}");
    }

    public void ShowConflict(RevertChange change) => ShowKey("conflict", change.Key);

    /// <param name="result">Of the writes.</param>
    /// <param name="undone">The reverted keys that did not stay.</param>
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
            // A list that people check must not be forged by a key with a line end in it, so a pipe gets the quoted form too.
            terminal.Out.WriteLine($"{action}\t{ScreenText.Show(key.Span)}");
            return;
        }

        WriteJson(json =>
        {
            json.WriteString("action"u8, action);
            JsonAnswer.WriteKey(json, key.Span);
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
