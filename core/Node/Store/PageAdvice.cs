using DEngine.Core.Recovery;

namespace DEngine.Core.Nodes;

/// <summary>What an operator does about a damaged page.</summary>
internal static class PageAdvice
{
    public const string ToGiveUpValue = "put or delete the key, then run 'dengine compact' with that write's revision, and 'dengine defrag'";

    public const string ToMendOrRestore =
        $"put a sound copy of the file back; or {ToGiveUpValue}; or restore with 'dengine snapshot restore', "
        + "from the archive if the cluster has one, else from a backup.";

    public const string ForLoneNode =
        $"No other voter has the data. Put a sound copy of the file back. If there is no copy, {NodeRecovery.WaysOut} See docs/operating/recovery.md.";

    public const string IfItMayPass = "The value is back as soon as the file can be read again, so check the volume first. If the error stays:";

    public const string ForPeers = $"The node takes the value from another member. If none has it, {ToGiveUpValue}.";

    public const string ForRunningLoneNode = $"No other voter has the data, so {ToMendOrRestore}";

    public const string ForWaitingLoneNode =
        "No other voter has the data, and no later write can pass that one. The node goes on by itself when the file can be read again, or a sound copy is put back. "
        + $"Otherwise stop the node, {NodeRecovery.WaysOut} See docs/operating/recovery.md.";

    public const string BelowThirdLevel = "Nothing is lost: start the node again, and it writes its pages anew from its snapshot and its log. Check the disk.";
}
