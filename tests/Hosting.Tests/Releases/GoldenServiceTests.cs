using System.Collections.Concurrent;
using DEngine.Configuration;
using DEngine.Golden;
using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Releases;

/// <summary>The service that each release since 0.4.0 has stored resumes where it left off (tests/golden/README.md).</summary>
public sealed class GoldenServiceTests
{
    private readonly ConcurrentQueue<Exception> _fatal = NodeWatch.FatalErrors();
    private readonly ConcurrentQueue<(string Handler, int Book, string Line)> _calls = new();
    private readonly TaskCompletionSource _mayHandle = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public static TheoryData<string> Sets => [.. GoldenSet.ServiceNames];

    private EngineServices Services => Library.ServicesWith(HandleAsync) with { OnFatal = _fatal.Enqueue };

    [Theory]
    [MemberData(nameof(Sets))]
    public async Task A_killed_node_recovers_the_complete_service_and_its_timers_and_handlers_resume(string name)
    {
        using var golden = new GoldenSet(name);
        await using var cluster = new EngineCluster(1);
        golden.MoveTo(cluster, "service", 1);
        await AssertResumesAsync(golden, await GoldenNode.StartAsync(cluster, Services));
    }

    [Theory]
    [MemberData(nameof(Sets))]
    public async Task A_backup_contains_the_complete_service(string name)
    {
        using var golden = new GoldenSet(name);
        await using var cluster = new EngineCluster(1);
        using (FileStream backup = File.OpenRead(golden.PathOf("service.snap"))) await GoldenNode.RestoreAsync(backup, cluster);
        await AssertResumesAsync(golden, await GoldenNode.StartAsync(cluster, Services));
    }

    /// <summary>The command line lacks the service's code, so the restored node applies the archived commands.</summary>
    [Theory]
    [MemberData(nameof(Sets))]
    public async Task A_binary_without_the_services_code_restores_the_complete_service_from_an_archive(string name)
    {
        using var golden = new GoldenSet(name);
        await using var cluster = new EngineCluster(1);
        using var archive = new BackupArchive(golden.PathOf("archive"));
        await GoldenNode.RestoreAsync(archive, cluster);
        await AssertResumesAsync(golden, await GoldenNode.StartAsync(cluster, Services));
    }

    [Theory]
    [MemberData(nameof(Sets))]
    public async Task An_archive_is_valid_and_grows_without_a_gap_when_its_node_is_updated(string name)
    {
        using var golden = new GoldenSet(name);
        await using var cluster = new EngineCluster(1);
        using var archive = new BackupArchive(golden.PathOf("archive"), Services);
        RestorableSpan released = Assert.Single(await archive.ListAsync());
        await GoldenNode.AssertValidAsync(archive, released);

        // The golden archive's files get older every day, so retention is turned off to keep them from expiring.
        golden.MoveTo(cluster, "service", 1);
        var backup = new BackupOptions { To = golden.PathOf("archive"), IntervalSecs = 1, KeepDays = 0 };
        EmbeddedEngine updated = await GoldenNode.StartAsync(cluster, Services, backup);
        await AssertResumesAsync(golden, updated);
        Shelf shelf = await updated.Service(Library.Name).QueryAsync(new Look());
        await GoldenNode.AssertArchiveGrowsAsync(cluster, archive, released);

        await using var next = new EngineCluster(1);
        await GoldenNode.RestoreAsync(archive, next);
        Shelf restored = await (await GoldenNode.StartAsync(next, Services)).Service(Library.Name).QueryAsync(new Look());
        Assert.Equal(shelf.Loans, restored.Loans);
        Assert.Equal(shelf.Reminded, restored.Reminded);
    }

    private async Task AssertResumesAsync(GoldenSet golden, EmbeddedEngine engine)
    {
        Assert.Equal(
            await File.ReadAllLinesAsync(golden.PathOf("service.txt")),
            await LibraryDescription.OfAsync(engine).ToArrayAsync().AsTask().WaitAsync(EngineCluster.WaitLimit));

        // The timers of books 2 and 4 have short delays, so they fire now.
        IServiceClient library = engine.Service(Library.Name);
        await EngineCluster.UntilAsync(async () => (await engine.GetStateMachineAsync(Library.Name)).TimerCount == 2);
        Assert.Equal([2, 4], (await library.QueryAsync(new Look())).Reminded.Order());

        _mayHandle.SetResult();
        Assert.Equal(5, await library.SendAsync(LibraryDescription.Late with { Book = 5 }));
        await EngineCluster.UntilAsync(() => _calls.Count(call => call.Book == 5) == 2);
        Assert.Equal([2, 3, 4, 5], BooksOf(Library.Auditor));
        Assert.Equal([4, 5], BooksOf(Library.Mailer));
        Assert.Subset(_calls.Select(call => call.Line).ToHashSet(), File.ReadLines(golden.PathOf("service-calls.txt")).ToHashSet());

        IEnumerable<int> BooksOf(string handler) => _calls.Where(call => call.Handler == handler).Select(call => call.Book);
    }

    /// <summary>The handlers wait until their stored progress has been compared.</summary>
    private async Task HandleAsync(string handler, Lent lent, EventContext context, CancellationToken cancellationToken)
    {
        await _mayHandle.Task.WaitAsync(cancellationToken);
        _calls.Enqueue((handler, lent.Book, LibraryDescription.OfCall(handler, lent, context)));
    }
}
