using System.CommandLine;
using System.Net;
using System.Text.Json;
using DEngine.Core.Persistence;
using DEngine.Directories;
using DEngine.Server.CommandLine.Archive;
using DEngine.Server.CommandLine.KeyValue;
using DEngine.Server.Http;
using DEngine.Storage.Archive;
using DEngine.Storage.Backups.Salvaging;
using DEngine.Storage.Disk;
using DEngine.Storage.Snapshots;

namespace DEngine.Server.CommandLine.Snapshots;

/// <summary>
/// The <c>snapshot save FILE</c> command, which saves all replicated data to a file. The source is a running cluster, the data directory of a stopped node, or
/// an archive.
/// </summary>
internal sealed class SnapshotSaveCommand(Terminal terminal) : ClusterCommand(terminal)
{
    private readonly Argument<string> _file = new("FILE") { Description = "The backup file to write; its directory must exist" };
    private readonly Option<bool> _force = new("--force") { Description = "Overwrite FILE if it exists" };

    private readonly Option<string?> _consistency = ConsistencyOption.Make(
        "linearizable (default): include every write acknowledged so far. "
        + "eventual: include what the responding node has applied, which works even if no leader can be elected");

    private readonly Option<string?> _directory = new("--data-dir")
    {
        Description = "Save from the data directory of a stopped node, including its entire log. Use this if the cluster can no longer elect a leader",
        HelpName = "DIR",
    };

    private readonly Option<bool> _salvage = new("--salvage")
    {
        Description = "With --data-dir: skip corrupted data, and list the keys that are lost or may be old",
    };

    private readonly ArchivePointOptions _archive = new();

    protected override Command Define()
    {
        var command = new Command("save", "Save a consistent snapshot of all the cluster's data to a file")
        {
            _file, _force, _consistency, _directory, _salvage,
        };
        _archive.AddTo(command);
        command.Validators.Add(result =>
        {
            if (result.GetResult(_archive.From) is not null && (result.GetResult(_directory) ?? result.GetResult(_consistency)) is { Implicit: false } other)
                result.AddError($"save: specify --from or {other.Option.Name}, not both");
            if (result.GetValue(_salvage) && result.GetResult(_directory) is null)
                result.AddError("--salvage reads the directory of a stopped node: add --data-dir DIR");
        });
        return command;
    }

    protected override async Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken)
    {
        string path = parsed.GetValue(_file)!;
        try
        {
            using ArchiveTask? task = parsed.GetValue(_archive.From) is null ? null : new ArchiveTask(Terminal);
            using BackupFile file = new(path, parsed.GetValue(_force));
            SnapshotVerifier verifier = new();
            LateError ending = new();
            void Receive(ReadOnlyMemory<byte> bytes)
            {
                ending.Add(bytes.Span);
                verifier.Add(bytes.Span);
                file.Write(bytes.Span);
            }

            Salvage? salvage = parsed.GetValue(_salvage) ? new Salvage() : null;
            (RestorePoint Point, DateTimeOffset Time)? archived = task is null ? null : ReadArchive(parsed, file.FullPath, Receive, task);
            string? missing = parsed.GetValue(_directory) is { } directory
                ? OfflineBackups.Save(directory, Receive, siblingPath: file.FullPath, salvage: salvage)
                : null;
            ClusterReply reply = archived is not null || missing is not null ? new ClusterReply(HttpStatusCode.OK, [])
                : await cluster.DownloadAsync($"/snapshot?{ConsistencyOption.Query(parsed.GetValue(_consistency)).TrimStart('&')}", Receive, cancellationToken)
                    .ConfigureAwait(false);
            if (reply.Status != HttpStatusCode.OK)
                return reply;

            verifier.Complete();
            if (!verifier.IsWhole && ending.Find() is { } json && ClusterClient.ReadError(reply with { Body = json }) is var error)
                throw new UnreachableException($"nothing was saved: {error.Message}", error.Error);
            if (!verifier.IsWhole)
            {
                throw new CommandFailedException(ExitCode.No, $"the received snapshot is incomplete or corrupted, and was discarded: {verifier.Damage[0]}. "
                    + "Retry, or use another node");
            }

            file.Complete();
            return reply with { Body = Describe(path, verifier, missing ?? "", salvage?.Keys, archived) };
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            throw new CommandFailedException(ExitCode.UsageError, failed.Message);
        }
    }

    protected override int Show(ParseResult parsed, byte[] body)
    {
        JsonElement saved = JsonDocument.Parse(body).RootElement;
        string missing = saved.GetProperty("missing").GetString()!;
        bool isSalvage = saved.TryGetProperty("salvage", out JsonElement report);
        if (isSalvage) SalvageReport.Show(Terminal.Out, report);
        Terminal.Out.WriteLine(
            $"saved {(isSalvage ? "what can be read" : "everything")} up to entry {saved.GetProperty("index").GetInt64()} of term "
                + $"{saved.GetProperty("term").GetInt64()} to {saved.GetProperty("file").GetString()}: "
            + $"{saved.GetProperty("bytes").GetInt64()} bytes, verified");
        if (saved.TryGetProperty("history", out JsonElement history))
            Terminal.Out.WriteLine($"the backup contains the state as of {saved.GetProperty("time").GetString()} in lineage {history.GetString()}");
        if (missing.Length == 0)
            return ExitCode.Done;
        Terminal.Error.WriteLine($"The backup may be missing writes that the node acknowledged. {missing}. Another node's data directory may be more complete."
            + (isSalvage ? "" : " If a page is corrupted or missing, --salvage saves more data from this directory."));
        return isSalvage ? ExitCode.Done : ExitCode.No;
    }

    private (RestorePoint Point, DateTimeOffset Time) ReadArchive(ParseResult parsed, string path, Action<ReadOnlyMemory<byte>> receive, ArchiveTask task)
    {
        try
        {
            using var scratch = new ScratchFolder(path);
            using BackupArchive archive = ArchiveFactory.Open(parsed, task, scratch.Path);
            task.BeginBar("replaying the archive");
            return task.Wait(BackupArchive.RunAsync(() => archive.Save(receive, _archive.PointOf(parsed), task, task.Interrupted)));
        }
        catch (OperationCanceledException)
        {
            throw new UnreachableException("interrupted, and nothing was saved", "interrupted");
        }
        catch (IOException full) when (full is DiskFullException || RealDisk.IsFull(full))
        {
            throw new CommandFailedException(
                ExitCode.UsageError, $"the volume of {path} is full, and nothing was saved. "
                    + "Including temporary files, saving needs two to three times the size of the backup");
        }
    }

    private static byte[] Describe(
        string path, SnapshotVerifier verifier, string missing, LostKeys? salvaged, (RestorePoint Point, DateTimeOffset Time)? archived)
    {
        using MemoryStream text = new();
        using (Utf8JsonWriter json = new(text))
        {
            json.WriteStartObject();
            json.WriteString("file", path);
            json.WriteNumber("index", verifier.Last.Index);
            json.WriteNumber("term", verifier.Last.Term);
            json.WriteNumber("bytes", verifier.Bytes);
            json.WriteString("missing", missing);
            json.WriteString("checksum", verifier.Id.Checksum.ToString("x8"));
            if (salvaged is not null) SalvageReport.Write(json, salvaged);
            if (archived is var (point, time))
            {
                json.WriteString("history", point.History);
                json.WriteString("time", PointFinder.Show(time));
            }

            json.WriteEndObject();
        }

        return text.ToArray();
    }
}
