using System.CommandLine;
using System.Net;
using System.Text.Json;
using DEngine.Engine;
using DEngine.Server.CommandLine.KeyValue;
using DEngine.Server.Http;
using DEngine.Storage.Backups.Salvaging;
using DEngine.Storage.Snapshots;

namespace DEngine.Server.CommandLine.Snapshots;

/// <summary><c>snapshot save FILE</c>: everything replicated, from a running cluster or the directory of a stopped node, into a file.</summary>
internal sealed class SnapshotSaveCommand(Terminal terminal) : ClusterCommand(terminal)
{
    private readonly Argument<string> _file = new("FILE") { Description = "Where to; its directory has to be there" };
    private readonly Option<bool> _force = new("--force") { Description = "Replace FILE when it is there" };

    private readonly Option<string?> _consistency = ConsistencyOption.Make(
        "linearizable: everything that was acknowledged before (when left out). eventual: what the node that answers has applied, also where no leader can be elected any more");

    private readonly Option<string?> _directory = new("--data-dir")
    {
        Description = "Save what the directory of a stopped node holds, its whole log included: for a cluster that cannot elect a leader any more",
        HelpName = "DIR",
    };

    private readonly Option<bool> _salvage = new("--salvage") { Description = "With --data-dir: leave out what is damaged, and list the keys that are lost or may be old" };

    protected override Command Define()
    {
        var command = new Command("save", "Save everything in the cluster, as of one instant, to a file") { _file, _force, _consistency, _directory, _salvage };
        command.Validators.Add(result =>
        {
            if (result.GetValue(_salvage) && result.GetResult(_directory) is null) result.AddError("--salvage reads the directory of a stopped node: add --data-dir DIR");
        });
        return command;
    }

    protected override async Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken)
    {
        string path = parsed.GetValue(_file)!;
        try
        {
            using BackupFile file = new(path, parsed.GetValue(_force));
            SnapshotVerifier verifier = new();
            LateError ending = new();
            void Receive(ReadOnlyMemory<byte> bytes)
            {
                ending.Add(bytes.Span);
                verifier.Add(bytes.Span);
                file.Write(bytes.Span);
            }

            string missing = "";
            Salvage? salvage = parsed.GetValue(_salvage) ? new Salvage() : null;
            ClusterReply reply = parsed.GetValue(_directory) is { } directory
                ? Read(directory, path, Receive, salvage, out missing)
                : await cluster.DownloadAsync($"/snapshot?{ConsistencyOption.Query(parsed.GetValue(_consistency)).TrimStart('&')}", Receive, cancellationToken).ConfigureAwait(false);
            if (reply.Status != HttpStatusCode.OK)
                return reply;

            verifier.Complete();
            if (!verifier.IsWhole && ending.Find() is { } json && ClusterClient.ReadError(reply with { Body = json }) is var error)
                throw new UnreachableException($"nothing was saved: {error.Message}", error.Error);
            if (!verifier.IsWhole)
                throw new CommandFailedException(ExitCode.No, $"what came is not a whole snapshot, and was not kept: {verifier.Damage[0]}. Try again, or another node");
            file.Complete();
            return reply with { Body = Describe(path, verifier, missing, salvage?.Keys) };
        }
        catch (Exception failed) when (failed is IOException or InvalidDataException)
        {
            throw new CommandFailedException(ExitCode.WrongUse, failed.Message);
        }
        catch (UnauthorizedAccessException failed)
        {
            throw new CommandFailedException(ExitCode.WrongUse, failed.Message);
        }
    }

    protected override int Show(ParseResult parsed, byte[] body)
    {
        JsonElement saved = JsonDocument.Parse(body).RootElement;
        string missing = saved.GetProperty("missing").GetString()!;
        bool isSalvage = saved.TryGetProperty("salvage", out JsonElement report);
        if (isSalvage) SalvageReport.Show(Terminal.Out, report);
        Terminal.Out.WriteLine(
            $"saved {(isSalvage ? "what can be read" : "everything")} up to entry {saved.GetProperty("index").GetInt64()} of term {saved.GetProperty("term").GetInt64()} to {saved.GetProperty("file").GetString()}: "
            + $"{saved.GetProperty("bytes").GetInt64()} bytes, checked");
        if (missing.Length == 0)
            return ExitCode.Done;
        Terminal.Error.WriteLine($"This may not be all that the node has acknowledged. {missing}. The directory of another node may have more."
            + (isSalvage ? "" : " If a page is damaged or missing, --salvage saves more of this one."));
        return isSalvage ? ExitCode.Done : ExitCode.No;
    }

    private static ClusterReply Read(string directory, string path, Action<ReadOnlyMemory<byte>> receive, Salvage? salvage, out string missing)
    {
        missing = salvage is null ? Save() : salvage.Run(Save);
        return new ClusterReply(HttpStatusCode.OK, []);

        string Save() => StoppedDirectory.Read(directory, Path.GetFullPath(path), receive, salvage: salvage);
    }

    private static byte[] Describe(string path, SnapshotVerifier verifier, string missing, LostKeys? salvaged)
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
            json.WriteEndObject();
        }

        return text.ToArray();
    }
}
