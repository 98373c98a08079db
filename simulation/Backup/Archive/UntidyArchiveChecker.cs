using DEngine.Protocol.Archive;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Storage.Archive;

namespace DEngine.Simulation.Archives;

/// <summary>
/// Searches for restore points in a copy of the archive that has lost files, and that has files of other programs and of another cluster. A request must find
/// exactly the point that it names, or be rejected because the files have no such point, or more than one.
/// </summary>
internal sealed class UntidyArchiveChecker
{
    private const int Requests = 6;

    private static readonly ArchiveHistory OtherCluster = new(Root: 7, Branch: 7, Number: 7);

    private readonly MemoryArchive _archive;
    private readonly ArchiveFile[] _original;
    private readonly bool _hasOtherCluster;
    private DeterministicRandom _random;

    /// <param name="original">An archive that has at least one file.</param>
    /// <param name="random">Selects the changes and the requests.</param>
    public UntidyArchiveChecker(MemoryArchive original, DeterministicRandom random)
    {
        (_original, _random) = ([.. original.Files], random);
        (double lostShare, bool losesBackups) = (_random.Next(3) * 2.0 / _original.Length, _random.Chance(0.1));
        _archive = original.Where(file => !_random.Chance(lostShare) && !(losesBackups && file.Kind == ArchiveFileKind.Full));
        foreach (string name in ForeignNames(Any().Name)) _archive.AddEmpty(name);
        _hasOtherCluster = _archive.Files.Any() && _random.Chance(0.2);
        if (_hasOtherCluster) _archive.AddEmpty(ArchiveFile.Full(OtherCluster, Any().Last).Name);
    }

    /// <summary>Checks the requests, and replays a span whose log files are merged after it was listed.</summary>
    /// <param name="replay">Replays a span, and compares it with the model.</param>
    public void Check(Action<IArchive, ArchiveSpan> replay)
    {
        for (int round = 0; round < Requests; round++)
        {
            ArchiveFile file = Any();
            string? history = _random.Next(6) switch { 0 => file.History.Id.ToUpperInvariant(), 1 => "0bad", 2 => "monday", 3 => null, _ => file.History.Id };
            Check(new RestorePoint { History = history, Revision = _random.Chance(0.3) ? null : _random.Between(file.FirstIndex - 1, file.Last.Index + 1) });
        }

        ArchiveFile[] merged = [.. _archive.Files.Where(static file => file.Tier > 0)];
        bool IsReplaced(ArchiveFile run) => run.Kind == ArchiveFileKind.Run && Array.Exists(merged, file =>
            file.History == run.History && file.Tier > run.Tier && file.FirstIndex <= run.FirstIndex && file.Last.Index >= run.Last.Index);
        if (ArchiveCatalog.Read(_archive.Where(static file => file.Tier == 0)).Spans.FirstOrDefault(span => span.Runs.Any(IsReplaced)) is { } listed)
            replay(_archive.Where(file => !IsReplaced(file)), listed);
    }

    /// <summary>Returns names that resemble a file's, but that are not those of archive files.</summary>
    private static string[] ForeignNames(string name) =>
    [
        "README.txt", $"{name}.bak", $"{name}{ArchiveFile.PartialMark}1", $"old/{name}", name.Replace("/0", "/x", StringComparison.Ordinal),
        name.Replace("/0", "/99999", StringComparison.Ordinal), name.Replace('T', '_'), $"g{name[1..]}", name[..name.LastIndexOf('.')] + ".tmp",
    ];

    private ArchiveFile Any() => _original[_random.Next(_original.Length)];

    private void Check(RestorePoint point)
    {
        bool IsMeant(ArchiveHistory history) => point.History?.Equals(history.Id, StringComparison.OrdinalIgnoreCase) != false;
        var catalog = ArchiveCatalog.ReadHistory(_archive, point.History);
        bool isAmbiguous = point.History is null && (_hasOtherCluster || _archive.Files.DistinctBy(static file => file.History).Count() > 1);
        long revision = point.Revision ?? _archive.Files.Where(file => IsMeant(file.History)).Max(static file => (long?)file.Last.Index) ?? 0;
        ArchiveHistory[] having =
            [.. RestorableRange.In(_archive).Where(range => IsMeant(range.History) && range.Contains(revision)).Select(range => range.History).Distinct()];
        try
        {
            FoundPoint found = new PointFinder(_archive, catalog).Find(point);

            // Which of a cluster's lineages is the latest is checked on the complete archive.
            if (isAmbiguous && !_hasOtherCluster && point.Revision is null) return;
            if (having is not [var only] || (found.Span.History, found.Index) != (only, revision) || (_hasOtherCluster && point.History is null))
                throw new ViolationException($"{point} finds {found}, and {having.Length} lineages have revision {revision}");
        }
        catch (RestorePointException rejection)
        {
            if (having.Length == 1 && !isAmbiguous) throw new ViolationException($"{point} is rejected, although the archive has it: {rejection.Message}");
            if (rejection.Nearest is not { Revision: { } offered, History: var lineage } || lineage == OtherCluster.Id) return;
            if (!RestorableRange.In(_archive).Exists(range => range.History.Id == lineage && range.Contains(offered)))
                throw new ViolationException($"the archive does not have the point that is offered for {point}: {rejection.Message}");
        }
    }
}
