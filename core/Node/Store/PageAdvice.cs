using DEngine.Core.Recovery;

namespace DEngine.Core.Nodes;

/// <summary>Message fragments that tell an operator what to do about a corrupted page.</summary>
internal static class PageAdvice
{
    public const string ToGiveUpValue = "put or delete the key, run 'dengine compact' with the revision of that write, and then run 'dengine defrag'";

    public const string ToRepairOrRestore =
        $"restore an intact copy of the file; or {ToGiveUpValue}; or restore with 'dengine snapshot restore', "
        + "from the archive if the cluster has one, or otherwise from a backup.";

    public const string ForLoneNode =
        $"No other voter has the data. Restore an intact copy of the file. If there is no copy, {NodeRecovery.RestoreAdvice} See docs/operating/recovery.md.";

    public const string IfTransient = "The value becomes available as soon as the file is readable again, so check the volume first. If the error persists:";

    public const string ForPeers = $"The node will fetch the value from another member. If no member has it, {ToGiveUpValue}.";

    public const string ForRunningLoneNode = $"No other voter has the data, so {ToRepairOrRestore}";

    public const string ForWaitingLoneNode =
        "No other voter has the data, and later writes are blocked until that write is applied. The node continues automatically when the file is "
        + $"readable again, or is replaced with an intact copy. Otherwise, stop the node, {NodeRecovery.RestoreAdvice} See docs/operating/recovery.md.";

    public const string BelowThirdLevel = "No data is lost: restart the node, and it will rebuild its page files from its snapshot and log. Check the disk.";
}
