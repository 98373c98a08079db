using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Tls;

namespace DEngine;

/// <summary>Turns a refusal into what its caller is told: what has happened, and a way out. Every face uses it.</summary>
internal static class RefusalErrors
{
    private const string NothingWritten = "Nothing was written";
    private const string RaiseQuota = "An administrator raises the quota with `dengine quota set`.";

    /// <summary>Whether all that the refusal says is that no leader took the command. The caller's own node or connection then knows more.</summary>
    public static bool IsOfNoLeader(this Refusal refusal) => refusal is { Status: CommandStatus.NoLeader, Cause: RefusalCause.NoLeader or RefusalCause.Unstated };

    /// <param name="refusal">The last one that the command has met.</param>
    /// <param name="leader">As the caller's node knows it.</param>
    public static DEngineException ToException(this Refusal refusal, LeaderInfo? leader = null)
    {
        string text = TextOf(refusal);
        return (refusal.Cause, refusal.Status) switch
        {
            (RefusalCause.Halted, _) => new StateMachineHaltedException(text),
            (_, CommandStatus.NoLeader) => new NoLeaderException($"No leader took the write in time, and nothing was written. {text}", leader),
            (RefusalCause.LevelTooLow, _) => new InvalidRequestException(text, ErrorCodes.UpgradeRequired),
            (RefusalCause.LargeDeletion, _) => new InvalidRequestException(text, ErrorCodes.TooLarge),
            (RefusalCause.BeyondLimits, _) => new InvalidRequestException(text, refusal.Machine is "" ? ErrorCodes.InvalidRequest : ErrorCodes.TooLarge),
            (RefusalCause.UnfitJson, _) => new InvalidRequestException(text),
            (RefusalCause.UnknownService or RefusalCause.UnknownMessage, _) => new InvalidRequestException(text, ErrorCodes.NotFound) { IsConfidential = true },
            (_, CommandStatus.Overloaded) => new OverloadedException(text) { IsOfQuota = refusal.IsOfQuota, IsOfOwnQuota = refusal.IsOfOwnQuota },
            (_, CommandStatus.StorageFull) => new StorageFullException(text) { IsOfQuota = refusal.IsOfQuota, IsOfOwnQuota = refusal.IsOfOwnQuota },
            _ => new InvalidRequestException(text) { IsConfidential = true },
        };
    }

    private static string TextOf(Refusal refusal)
    {
        (uint node, string machine, string subject) = (refusal.Node.Value, refusal.Machine, refusal.Subject);
        string target = machine is "" ? "the key-value store" : $"the state machine \"{machine}\"";
        string raise = $"Once every member runs the new code, say `dengine machine raise {machine}` (RaiseVersionAsync).";
        string owner = $"\"{CertificateChecks.Show(subject)}\"";
        string lacksWord = $"The command uses \"{subject}\", which version {refusal.Limit} of {target} does not have.";
        return refusal.Cause switch
        {
            RefusalCause.LeaderCatchingUp => $"Node {node} leads, and has not applied the entries of earlier leaders yet. Try again.",
            RefusalCause.LostValue =>
                $"The write compares or keeps the value of the key {subject}, which is damaged or cannot be read in the pages of node {node}. "
                + "Check that node's disk, or put the key anew, or delete it.",
            RefusalCause.TooManyWrites when node == 0 => $"Too many writes are waiting in this client or node. {NothingWritten}; send fewer at once, and try again.",
            RefusalCause.TooManyWrites => $"Too many writes are waiting on node {node}: more than raft.backpressure allows. {NothingWritten}; send fewer at once, and try again.",
            RefusalCause.SlowMachine =>
                $"Too many writes are waiting: more than {target} can apply in time. {NothingWritten}; send fewer at once, or make its commands quicker, and try again.",
            RefusalCause.MemoryInUse =>
                $"Too many writes are waiting for memory, which a snapshot, a compaction or a deletion is about to free. {NothingWritten}; try again.",
            RefusalCause.MemoryBudget when refusal.IsStated =>
                $"The memory budget of node {node} is used up: nothing was written. Reads, deletions and renewals go on. The leader's log says whether keys or a "
                + "state machine take that memory. Free some of it, or give the node more memory.",
            RefusalCause.MemoryBudget =>
                "A voter's memory budget is used up: nothing was written. Reads, deletions and renewals go on. The leader's log names the node, and says whether "
                + "keys or a state machine take its memory. Free some of that, or give the node more memory.",
            RefusalCause.LargeDeletion =>
                $"Nothing was done: one request may delete as many keys as an eighth of each voter's memory budget holds, and at most {StoreLimits.KeysPerRevisionMax}. "
                + "Delete in pieces: read some keys with a limit, and delete up to the last. DeleteAllAsync, 'dengine delete --prefix --in-pieces' and POST /delete with "
                + "a limit do that.",
            RefusalCause.DiskFull =>
                $"The disk of node {node} is full: nothing was written. Reads and deletions go on. Make room: free space on the volume of its data directory, "
                + $"{(machine is "" ? "or delete keys" : "delete keys, or send commands that are declared to shrink the state (Shrinks)")}. It needs no restart.",
            RefusalCause.DiskExhausted =>
                $"The disk of node {node} is full, and has no room even for deletions: nothing was written. Reads go on. Make room: free space on the volume of "
                + "its data directory, or enlarge the volume. If it shows free space, check its inodes (df -i) and quotas. It needs no restart.",
            RefusalCause.LevelTooLow =>
                $"{subject} need feature level {FeatureLevel.From((ushort)refusal.Amount)}. Update every node, then say `dengine upgrade` (UpgradeAsync).",
            RefusalCause.Unreadable => $"Node {node} cannot read this command for {target}. Run the same version of the application on every node.",
            RefusalCause.NoStore => $"Node {node} has no key-value store: storage.state_machine is \"none\". Give every node a store.",
            RefusalCause.MachineMissing => $"Node {node} lacks {target}. Update it first.",
            RefusalCause.MachinesUnannounced => $"Node {node} has not announced its state machines yet. Try again.",
            RefusalCause.VersionNotRaised when subject is "" =>
                $"The command needs version {refusal.Amount} of {target}, and the cluster is at version {refusal.Limit}. {raise}",
            RefusalCause.VersionNotRaised => $"{lacksWord} {raise}",
            RefusalCause.VersionNotDeclared => $"{lacksWord} Declare version {refusal.Limit + 1} in its constructor. {raise}",
            RefusalCause.MemberOutdated => $"The command uses \"{subject}\", which {target} on node {node} cannot read. Update that node first.",
            RefusalCause.LeaderOutdated =>
                $"The leader cannot read this command for {target}, and node {node} runs newer code. The command may use something new. {raise} {subject}".TrimEnd(),
            RefusalCause.HeapBeingMeasured => $"The heap of node {node} is nearly full, and it is measuring the state of \"{machine}\". Try again.",
            RefusalCause.HeapFull =>
                $"The state machine \"{machine}\" has no room to grow on node {node}, whose heap of {refusal.Limit >> 20} MiB is nearly full. {NothingWritten}. "
                + "Send commands that are declared to shrink the state (Shrinks), or give that node more memory. Reads and timers go on.",
            RefusalCause.HandlersUnregistered => $"The event handlers of \"{machine}\" are not in the log yet, and would miss the command's events. Try again.",
            RefusalCause.EventBound =>
                $"The events of \"{machine}\" have reached their bound of {refusal.Limit} bytes, because the handler {subject} has not handled {refusal.Amount} of "
                + $"them. {NothingWritten}. `dengine machine show {machine}` says how to go on.",
            RefusalCause.FedMachineFull =>
                $"The handlers of \"{machine}\" send commands to \"{subject}\", which has reached its bound of events or of memory. {NothingWritten}. "
                + $"`dengine machine show {subject}` says how to go on.",
            RefusalCause.IdempotencyKeys when subject is not "" =>
                $"The idempotency keys that the user {owner} has sent in the last minute have taken its share of the {refusal.Limit} bytes that \"{machine}\" keeps "
                + "for them. Try again later.",
            RefusalCause.IdempotencyKeys =>
                $"The idempotency keys of the last minute have taken the {refusal.Limit} bytes that \"{machine}\" keeps for them. Try again later.",
            RefusalCause.LeaseShare when subject is "" =>
                $"No lease was granted: {refusal.Amount} leases without an owner have taken their share of the memory for data, and the rest is kept for keys. "
                + "Revoke leases that are not needed (`dengine lease list`), or give the nodes more memory.",
            RefusalCause.LeaseShare =>
                $"No lease was granted: the user {owner} has {refusal.Amount} leases, which is its share of the room for them, and the rest is kept for others. "
                + "Revoke leases that are not needed; `dengine lease revoke --owner` ends all of a user's.",
            RefusalCause.RateQuota =>
                $"Nothing was done: the user {owner} has reached its quota of {refusal.Limit} requests a second at node {node}. Send fewer, and try again. {RaiseQuota}",
            RefusalCause.LeaseQuota =>
                $"No lease was granted: the user {owner} has {refusal.Amount} leases, and its quota is {refusal.Limit} leases. Revoke some. {RaiseQuota}",
            RefusalCause.BytesQuota =>
                $"{NothingWritten}: the prefix {owner} would exceed its quota of {refusal.Limit} bytes, of which {refusal.Amount} are used. Write less, or delete keys there. {RaiseQuota}",
            RefusalCause.KeysQuota =>
                $"{NothingWritten}: the prefix {owner} would exceed its quota of {refusal.Limit} keys, of which {refusal.Amount} are used. Delete keys there. {RaiseQuota}",
            RefusalCause.QuotaUndecided => $"{NothingWritten}: writes that are under way may use up the quota of {owner}, or are changing it. Try again.",
            RefusalCause.UnknownService =>
                $"Node {node} exposes no service \"{machine}\". The nodes add it with AddDEngineService, and expose its messages with .Expose().",
            RefusalCause.BeyondLimits or RefusalCause.Halted or RefusalCause.UnknownMessage or RefusalCause.UnfitJson => subject,
            RefusalCause.Unstated or RefusalCause.NoLeader => TextOf(refusal.Status, target),
            _ => $"Node {node} has refused the command for a cause that this program does not know ({refusal.Cause:D}). {NothingWritten}. Update DEngine in this program.",
        };
    }

    /// <summary>All that a release before 0.5 may mean by a status.</summary>
    private static string TextOf(CommandStatus status, string target) => status switch
    {
        CommandStatus.Overloaded =>
            $"Too many writes are waiting in the cluster: more than raft.backpressure or the memory budget allows, or than {target} can apply in time. "
            + $"{NothingWritten}; try again.",
        CommandStatus.StorageFull =>
            "The disk of the leader, or of a majority, is full: nothing was written. Reads go on, and so do deletions while the reserve for them lasts. "
            + "Make room: delete keys, or free space on the volume of the data directory (the node's log names it). It needs no restart.",
        CommandStatus.Malformed =>
            $"The cluster does not take this write: it is beyond the cluster's limits (raft.limits), or the leader lacks {target} or cannot read the command. "
            + "Run the same version of the application on every node.",
        _ => "Try again.",
    };
}
