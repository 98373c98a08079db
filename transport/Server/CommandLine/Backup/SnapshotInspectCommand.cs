using System.CommandLine;
using System.Globalization;
using System.Text;
using System.Text.Json;
using DEngine.Directories;
using DEngine.Storage.Snapshots;

namespace DEngine.Server.CommandLine.Snapshots;

/// <summary>
/// The <c>snapshot inspect FILE</c> command, which shows what a snapshot contains and whether it is intact. It changes nothing, and needs no node.
/// </summary>
internal sealed class SnapshotInspectCommand(Terminal terminal)
{
    private readonly Argument<string> _file = new("FILE") { Description = "A backup file, or a snapshot-*.snap file from a node's data directory" };
    private readonly Option<bool> _chunks = new("--chunks") { Description = "List every chunk, not only the corrupted ones" };
    private readonly Option<bool> _json = new("--json") { Description = "Print the result as one line of JSON" };

    public Command Build()
    {
        Command command = new("inspect", "Show the contents of a snapshot file and any corruption in it; exit code 1 if it is corrupted")
        {
            _file, _chunks, _json,
        };
        command.SetAction(parsed => Inspect(parsed.GetValue(_file)!, parsed.GetValue(_chunks), parsed.GetValue(_json)));
        return command;
    }

    private int Inspect(string path, bool all, bool asJson)
    {
        try
        {
            SnapshotContent content = OfflineBackups.Inspect(path);
            if (asJson)
                terminal.Out.WriteLine(ToJson(path, content, all));
            else
                Write(path, content, all);
            foreach (string corruption in content.Problems)
                _ = terminal.Fail(ExitCode.No, $"{path}: {corruption}");
            if (content.IsOfEtcd)
                _ = terminal.Fail(ExitCode.No, $"{path} is an etcd snapshot. {OfflineBackups.EtcdAdvice}");
            return content.Problems.Count == 0 ? ExitCode.Done : ExitCode.No;
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            return terminal.Fail(ExitCode.UsageError, unreadable.Message);
        }
    }

    private void Write(string path, SnapshotContent content, bool all)
    {
        SnapshotVerifier verifier = content.Verifier;
        if (verifier.Last.Index > 0)
            terminal.Out.WriteLine(
                $"{path}: everything up to entry {verifier.Last.Index} of term {verifier.Last.Term}, {verifier.Bytes} bytes, {verifier.Chunks} chunks");
        if (content.Digest is { } digest)
            terminal.Out.WriteLine($"{content.Keys} keys, {content.Sessions} sessions, digest {digest:x16}, checksum {verifier.Id.Checksum:x8}");
        if (content.Store is { } store)
            terminal.Out.WriteLine(
                $"revision {store.Revision}, history from revision {store.CompactRevision} in {store.HistoryBytes} bytes, {store.Leases} leases");
        if (verifier.IsOld)
            terminal.Out.WriteLine("format 1, from release 0.1.0-preview: restoring converts it, and closes its sessions");
        SnapshotChunkFound[] listed = [.. content.Chunks.Where(chunk => all || !chunk.IsSound)];
        if (listed.Length > 0)
            terminal.Out.WriteLine($"{"offset",12}  {"section",-10}{"bytes",12}  checksum");
        foreach (SnapshotChunkFound chunk in listed)
            terminal.Out.WriteLine($"{chunk.Offset,12}  {NameOf(chunk),-10}{chunk.Length,12}  {chunk.Checksum:x8} {(chunk.IsSound ? "ok" : "MISMATCH")}");
        if (content.Problems.Count > 0)
            return;
        terminal.Out.WriteLine("the snapshot is intact: all checksums match, and the key-value store can be loaded");
        foreach (string name in content.Machines.Names)
            terminal.Out.WriteLine($"the state of \"{name}\" was not loaded, because that needs the application's code: to test it, restore the snapshot");
    }

    private static string NameOf(in SnapshotChunkFound chunk) => chunk.Section.ToString().ToLowerInvariant();

    private static string ToJson(string path, SnapshotContent content, bool all)
    {
        using MemoryStream text = new();
        using (Utf8JsonWriter json = new(text))
        {
            json.WriteStartObject();
            json.WriteString("file", path);
            json.WriteBoolean("whole", content.Problems.Count == 0);
            json.WriteNumber("index", content.Verifier.Last.Index);
            json.WriteNumber("term", content.Verifier.Last.Term);
            json.WriteNumber("bytes", content.Verifier.Bytes);
            json.WriteNumber("chunk_count", content.Verifier.Chunks);
            WriteNumberOrNull(json, "keys", content.Keys);
            WriteNumberOrNull(json, "revision", content.Store?.Revision);
            WriteNumberOrNull(json, "compact_revision", content.Store?.CompactRevision);
            WriteNumberOrNull(json, "history_bytes", content.Store?.HistoryBytes);
            WriteNumberOrNull(json, "leases", content.Store?.Leases);
            WriteNumberOrNull(json, "sessions", content.Sessions);
            json.WriteString("digest", content.Digest?.ToString("x16", CultureInfo.InvariantCulture));
            json.WriteStartArray("damage");
            foreach (string corruption in content.Problems)
                json.WriteStringValue(corruption);
            json.WriteEndArray();
            WriteChunks(json, content, all);
            json.WriteEndObject();
        }

        return Encoding.UTF8.GetString(text.ToArray());
    }

    private static void WriteNumberOrNull(Utf8JsonWriter json, string name, long? number)
    {
        if (number is { } known)
            json.WriteNumber(name, known);
        else
            json.WriteNull(name);
    }

    private static void WriteChunks(Utf8JsonWriter json, SnapshotContent content, bool all)
    {
        json.WriteStartArray("chunks");
        foreach (SnapshotChunkFound chunk in content.Chunks.Where(chunk => all || !chunk.IsSound))
        {
            json.WriteStartObject();
            json.WriteNumber("offset", chunk.Offset);
            json.WriteString("section", NameOf(chunk));
            json.WriteNumber("bytes", chunk.Length);
            json.WriteBoolean("sound", chunk.IsSound);
            json.WriteEndObject();
        }
        json.WriteEndArray();
    }
}
