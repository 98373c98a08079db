using System.Text;
using DEngine.Engine.Texts;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Server.CommandLine.Shared;
using DEngine.Server.Http;
using DEngine.Storage.Wal;

namespace DEngine.Server.CommandLine.KeyValue;

/// <summary>Prints log records, one per line, under the name of their file.</summary>
internal sealed class RecordText(TextWriter output, long fromIndex)
{
    /// <summary>The maximum number of bytes of a key or value that are shown.</summary>
    private const int ShownMax = 60;

    /// <summary>The maximum number of bytes of a command's JSON that are shown.</summary>
    private const int JsonShownMax = 512;

    private string _file = "";

    public void Write(in LoggedRecord record)
    {
        if (record.IsEntry && record.Position.Index < fromIndex) return;
        if (record.File != _file) output.WriteLine(_file = record.File);
        string what = record.IsEntry ? $"{record.Position.Term}:{record.Position.Index}  {Content(record.EntryKind, record.Payload)}" : "";
        string note = record.Describe();
        if (what.Length > 0 && note.Length > 0) note = $"  ({note})";
        output.WriteLine($"{record.Offset,10}  {what}{note}");
    }

    private static string Content(EntryKind kind, ReadOnlySpan<byte> payload)
    {
        if (kind == EntryKind.Omitted) return "witnessed";
        if (kind != EntryKind.Command) return kind == EntryKind.Noop ? "noop" : kind == EntryKind.Membership ? "sets the membership" : "opens a session";
        if (!SessionEnvelope.TryRead(payload, out SessionEnvelope envelope)) return $"{payload.Length} bytes that are not a valid command";
        if (envelope.Closes) return $"closes session {envelope.SessionId}";
        string session = envelope.SessionId == 0 ? "" : $"  session {envelope.SessionId} request {envelope.Sequence}";
        return $"{Command(envelope.Command)}{session}";
    }

    private static string Command(ReadOnlySpan<byte> bytes)
    {
        if (MachineEntryText.Of(bytes) is { } entry) return ScreenText.Show(Encoding.UTF8.GetBytes(entry.Summary)) + ShownJson(entry.Json.Span);
        if (!KeyValueCommand.TryRead(bytes, out KeyValueCommand command)) return $"a command of {bytes.Length} bytes";
        return command.Operation switch
        {
            KeyValueOperation.Put => $"put {Shown(command.Key)} = {Shown(command.Value)}",
            KeyValueOperation.Delete => $"delete {Shown(command.Key)}",
            _ => $"cas {Shown(command.Key)} from {(command.ExpectsAbsent ? "nothing" : Shown(command.Expected))} to {Shown(command.Value)}",
        };
    }

    private static string ShownJson(ReadOnlySpan<byte> json) => json.IsEmpty ? ""
        : json.Length <= JsonShownMax ? $": {ScreenText.Show(json)}"
        : $": {ScreenText.Show(ExcerptJson.WithoutBrokenEnd(json[..JsonShownMax]))}... ({json.Length} bytes)";

    /// <summary>Formats a key or value as text if it is UTF-8 without control characters, and otherwise in hexadecimal. Long input is truncated.</summary>
    private static string Shown(ReadOnlySpan<byte> bytes)
    {
        if (bytes.IsEmpty) return "\"\"";
        ReadOnlySpan<byte> start = bytes[..Math.Min(bytes.Length, ShownMax)];
        string text = Encoding.UTF8.GetString(start);
        if (text.Any(c => char.IsControl(c) || c == '\uFFFD')) text = $"0x{Convert.ToHexStringLower(start)}";
        return bytes.Length > ShownMax ? $"{text}... ({bytes.Length} bytes)" : text;
    }
}
