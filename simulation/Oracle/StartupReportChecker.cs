using System.Globalization;
using System.Text.RegularExpressions;
using DEngine.Core.Persistence;
using DEngine.Core.Recovery;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;

namespace DEngine.Simulation.Oracle;

/// <summary>
/// Checks what a startup reports about the data directory, and the state in which it leaves it. The reported repairs, torn bytes, corrupted regions and commit
/// index must be correct.
/// </summary>
/// <param name="node">The node that is starting.</param>
/// <param name="before">The data directory before the startup.</param>
/// <param name="corruptionKind">All corruption and data loss in the directory since the last completed startup.</param>
/// <param name="past">The corruption or data loss that is no longer visible in the directory.</param>
internal sealed class StartupReportChecker(NodeId node, DiskTruth before, PastCorruption corruptionKind, PastCorruption past)
{
    public void OnStarted(NodeRecovery found, DiskTruth after)
    {
        LogRecovery report = found.Storage;
        if (found.Log.LastIndex > found.Log.Base.Index && report.LastPosition != found.Log.Last)
            throw Violation($"reports that its log ends at {report.LastPosition}, but recovers one up to {found.Log.Last}");
        if (corruptionKind == PastCorruption.None) CheckCounts(found);
        if (past == PastCorruption.None) CheckReportedRegions(report.Damage);
        CheckCommitted(found);
        CheckDiskAfterStartup(found, after);
    }

    private void CheckCounts(NodeRecovery found)
    {
        LogRecovery report = found.Storage;
        if (report.IsNew != (before.Log.Count <= 1 && before.Log.TrueForAll(place => place.Address >> 32 == 1)) && report.Repairs == 0)
            throw Violation($"reports whether its log is new as {report.IsNew}, but it has {before.Log.Count} headers and records");

        // A torn write may be one bit away from a valid record, in which case it is repaired.
        bool hasRead = !before.Dropped.Any() && found.Snapshot.Last == before.ReadableSnapshot;
        int flipped = before.Log.Concat(before.Snapshots.LastOrDefault() ?? []).Count(place => place.WrongBits > 0);
        if (hasRead && (report.Repairs < flipped || (report.Repairs > flipped && before.BytesAfterEnd == 0)))
            throw Violation($"reports {report.Repairs} repairs for {flipped} corrupted regions");

        // In a recycled segment, the bytes after the log's end may be from the segment's previous use. Torn bytes are counted in whole words, and a torn record
        // may end with zeros.
        long least = before.EndsInRecycled || report.Repairs > 0 ? 0 : before.BytesAfterEnd - 7;
        if (report.TornBytes < least || (report.TornBytes > 0 && before.BytesAfterEnd == 0))
            throw Violation($"reports {report.TornBytes} torn bytes, but {before.BytesAfterEnd} bytes follow the end of its log");
    }

    /// <summary>Checks that the report does not point the operator to an intact region.</summary>
    private void CheckReportedRegions(string corruption)
    {
        foreach (Match named in Regex.Matches(corruption, @"([\w.-]+) is corrupted at offset (\d+)"))
        {
            (string file, int offset) = (named.Groups[1].Value, int.Parse(named.Groups[2].Value, CultureInfo.InvariantCulture));
            DiskRegion? place = before.Regions.FirstOrDefault(place => place.File == file && place.Offset <= offset && offset < place.Offset + place.Length);
            if (place is { WrongBits: 0, Role: not (RegionRole.Lost or RegionRole.Header) })
                throw Violation($"reports corruption at {offset}, which is {place}");
        }
    }

    /// <summary>Checks the recovered commit index. The value in the vote copy may be used only if the log is intact (D11).</summary>
    private void CheckCommitted(NodeRecovery found)
    {
        LogRecovery report = found.Storage;
        bool isIntact = report.Recovery is RecoveryReason.None or RecoveryReason.UnsyncedLost;
        if (!isIntact && report.Committed > 0) throw Violation($"is recovering, but considers {report.Committed} entries committed");
        if (before.Copy is not { } copy) return;

        // A log that this startup has written back was opened as recovering, so the copy's commit index was not used.
        bool mustKnow = isIntact && report.CompleteThroughBeforeTruncation == 0 && corruptionKind == PastCorruption.None
            && report.Damage.Length == 0 && found.Log.LastIndex > found.Log.Base.Index;
        long known = Math.Min(copy.Committed, found.Log.LastIndex);
        if (report.Committed > known || (mustKnow && report.Committed < known))
            throw Violation($"considers {report.Committed} entries committed; its vote copy has {copy.Committed}, and its log ends at {found.Log.Last}");
    }

    private void CheckDiskAfterStartup(NodeRecovery found, DiskTruth after)
    {
        LogRecovery report = found.Storage;
        if (after.BytesAfterEnd > 0 && !after.EndsInRecycled) throw Violation($"leaves {after.BytesAfterEnd} bytes after the end of its log");
        if (after.Copy is not { } copy) return;
        bool mayBeFilled = copy.Standing is VoteCopy.MayBeRepaired or VoteCopy.MayBeRepairedInMemory;
        bool isTrue = copy.Vote == found.HardState && copy.Committed >= report.Committed && (mayBeFilled || !report.MayBeFilled)
            && (!copy.IsMarkedIntact || report.Recovery == RecoveryReason.None) && (report.Recovery != RecoveryReason.None || copy.IsMarkedIntact)
            && (after.Log is not [.., var last] || copy.Reach <= last.Address + last.Length);
        if (!isTrue) throw Violation($"starts with {found.HardState}, recovery {report.Recovery}, but leaves a vote copy that contains {copy}");
    }

    private ViolationException Violation(string what) => new($"ROT {node} {what}. Corrupted: {before}");
}
