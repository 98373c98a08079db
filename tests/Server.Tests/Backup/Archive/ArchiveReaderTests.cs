using System.Collections.Concurrent;
using DEngine.Archive;
using DEngine.Protocol.Archive;
using DEngine.Protocol.Primitives;
using DEngine.S3;
using DEngine.Server.Tests.Processes;
using DEngine.Server.Tests.S3;
using DEngine.Storage.Archive;

namespace DEngine.Server.Tests.Archives;

/// <summary>Reading an archive that is slow or temporarily unavailable.</summary>
public sealed class ArchiveReaderTests
{
    private static readonly EngineServices Services = new EngineServices().WithS3();

    [Theory]
    [InlineData(10, ReadAheadArchive.ThreadsMax)]
    [InlineData(1000, 10)]
    public async Task Files_are_fetched_in_parallel_within_the_bound_and_only_one_that_is_opened_fails(int bytes, int parallel)
    {
        const int Quick = 8;
        ArchiveFile[] order =
            [.. Enumerable.Range(1, 100)
                .Select(index => ArchiveFile.Full(default, new ArchivePoint(new LogPosition(1, index), default, 1, 0)) with { Bytes = bytes })];
        using SlowArchive place = new([.. order.Select(static file => file.Name)], Quick);
        using ReadAheadArchive archive = new(place, order) { BytesMax = 10_000 };
        foreach (ArchiveFile file in order[..Quick]) Assert.Single(archive.Read(file.Name));
        await Waiting.UntilAsync(() => place.Opened.Count >= Quick + parallel);
        Assert.Equal(order[..(Quick + parallel)].Select(static file => file.Name), place.Opened.Order(StringComparer.Ordinal));

        place.MayRespond.Set();
        for (int i = Quick; i < order.Length - 1; i++) Assert.Equal([(byte)i], archive.Read(order[i].Name));
        Assert.Throws<FileNotFoundException>(() => archive.Open(order[^1].Name));
        Assert.Equal(order.Length, place.Opened.Count);
    }

    [Fact]
    public async Task A_reader_warns_that_it_is_waiting_for_a_busy_server_and_continues_when_the_server_recovers()
    {
        ConcurrentQueue<string> warnings = [];
        using ScriptedServer server = new(_ => warnings.IsEmpty ? (503, ScriptedServer.Error("SlowDown")) : (200, ScriptedServer.EmptyListing));
        using BackupArchive archive = new(server.Location, Services) { OnWarning = warnings.Enqueue };
        Assert.Empty(await archive.ListAsync());
        Assert.Matches("^waiting up to 10 more minutes .*SlowDown", Assert.Single(warnings));
    }

    [Fact]
    public async Task A_wait_ends_on_cancellation_or_timeout()
    {
        using ScriptedServer server = new(_ => (503, ScriptedServer.Error("SlowDown")));
        using CancellationTokenSource stop = new();
        using BackupArchive archive = new(server.Location, Services) { OnWarning = _ => stop.Cancel() };
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => archive.SaveAsync(Stream.Null, cancellationToken: stop.Token).WaitAsync(Waiting.Limit));

        using S3Archive place = Files.OpenS3(server.Location);
        using RetryingArchive hasty = new(place, warn: null, CancellationToken.None) { RetryTimeout = TimeSpan.FromSeconds(2) };
        Assert.Contains("has been unavailable", Assert.Throws<IOException>(() => hasty.Names()).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_signal_ends_a_command_that_waits()
    {
        using ScriptedServer server = new(_ => (503, ScriptedServer.Error("SlowDown")));
        using RealNode command = RealNode.Run(RealNode.Executable, "backup", "list", "--from", server.Location);
        await Waiting.UntilAsync(() => command.Output.Contains("waiting up to", StringComparison.Ordinal), () => command.Output);
        await command.SignalAsync("TERM");
        Assert.Equal(3, await command.WaitForExitAsync());
    }

    [Theory]
    [InlineData(403, "InvalidAccessKeyId")]
    [InlineData(403, "AccessDenied")]
    [InlineData(404, "NoSuchBucket")]
    [InlineData(200, "")]
    public async Task A_permanent_error_is_not_retried(int status, string code)
    {
        using ScriptedServer server = new(_ => (status, code.Length == 0 ? "Welcome" : ScriptedServer.Error(code)));
        foreach (string location in (string[])[server.Location, $"s3://backups?endpoint={AwsEnvironment.ClosedEndpoint}"])
        {
            using BackupArchive archive = new(location, Services) { OnWarning = Assert.Fail };
            await Assert.ThrowsAnyAsync<IOException>(() => archive.ListAsync());
        }
    }

    /// <summary>Each file contains its number, and the last is missing. All but the first few wait for <see cref="MayRespond"/>.</summary>
    private sealed class SlowArchive(List<string> files, int quick) : IArchive
    {
        public ConcurrentQueue<string> Opened { get; } = [];

        public ManualResetEventSlim MayRespond { get; } = new();

        public string Location => "a slow place";

        public IEnumerable<ArchiveItem> List(string prefix) => throw new NotSupportedException();

        public Stream Open(string name)
        {
            Opened.Enqueue(name);
            if (files.IndexOf(name) >= quick) MayRespond.Wait();
            return name == files[^1] ? throw new FileNotFoundException() : new MemoryStream([(byte)files.IndexOf(name)]);
        }

        public IArchiveUpload Create(string name) => throw new NotSupportedException();

        public void Delete(IReadOnlyList<string> names) => throw new NotSupportedException();

        public void Dispose() => MayRespond.Set();
    }
}
