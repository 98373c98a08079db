using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Tls;

namespace DEngine;

/// <summary>Converts a rejection to the exception that the caller gets, whose message says what happened and what to do. Every front end uses it.</summary>
internal static class RejectionErrors
{
    private const string NothingWritten = "Nothing was written";
    private const string RaiseQuota = "An administrator can raise the quota with `dengine quota set`.";

    /// <summary>
    /// Returns whether the rejection says only that no leader accepted the command. In that case, the caller's own node or connection has more details.
    /// </summary>
    public static bool IsNoLeader(this Rejection rejection) =>
        rejection is { Status: CommandStatus.NoLeader, Cause: RejectionCause.NoLeader or RejectionCause.Unstated };

    /// <param name="rejection">The command's most recent rejection.</param>
    /// <param name="leader">The leader, as far as the caller's node knows.</param>
    public static DEngineException ToException(this Rejection rejection, LeaderInfo? leader = null)
    {
        string text = TextOf(rejection);
        return (rejection.Cause, rejection.Status) switch
        {
            (RejectionCause.Halted, _) => new StateMachineHaltedException(text),
            (_, CommandStatus.NoLeader) => new NoLeaderException($"No leader accepted the write in time, and nothing was written. {text}", leader),
            (RejectionCause.LevelTooLow, _) => new InvalidRequestException(text, ErrorCodes.UpgradeRequired),
            (RejectionCause.LargeDeletion, _) => new InvalidRequestException(text, ErrorCodes.TooLarge),
            (RejectionCause.BeyondLimits, _) => new InvalidRequestException(text, rejection.Machine is "" ? ErrorCodes.InvalidRequest : ErrorCodes.TooLarge),
            (RejectionCause.UnfitJson, _) => new InvalidRequestException(text),
            (RejectionCause.UnknownService or RejectionCause.UnknownMessage, _) =>
                new InvalidRequestException(text, ErrorCodes.NotFound) { IsConfidential = true },
            (_, CommandStatus.Overloaded) =>
                new OverloadedException(text) { IsQuotaOrShare = rejection.IsQuotaOrShare, IsConfiguredQuota = rejection.IsConfiguredQuota },
            (_, CommandStatus.StorageFull) =>
                new StorageFullException(text) { IsQuotaOrShare = rejection.IsQuotaOrShare, IsConfiguredQuota = rejection.IsConfiguredQuota },
            _ => new InvalidRequestException(text) { IsConfidential = true },
        };
    }

    private static string TextOf(Rejection rejection)
    {
        (uint node, string machine, string subject) = (rejection.Node.Value, rejection.Machine, rejection.Subject);
        string target = machine is "" ? "the key-value store" : $"the state machine \"{machine}\"";
        string raise = $"Once every member runs the new code, run `dengine machine raise {machine}` (RaiseVersionAsync).";
        string owner = $"\"{CertificateChecks.Show(subject)}\"";
        string lacksWord = $"The command uses \"{subject}\", which version {rejection.Limit} of {target} does not have.";
        return rejection.Cause switch
        {
            RejectionCause.LeaderCatchingUp => $"Node {node} is a new leader, and has not yet applied the entries of earlier leaders. Try again.",
            RejectionCause.LostValue =>
                $"The value of the key {subject} is corrupted or unreadable in the page files of node {node}, and the write needs to compare or keep it. "
                + "Check that node's disk, or overwrite or delete the key.",
            RejectionCause.TooManyWrites when node == 0 =>
                $"Too many writes are pending in this client or node. {NothingWritten}. Send fewer concurrent writes, and try again.",
            RejectionCause.TooManyWrites =>
                $"Too many writes are pending on node {node}: more than raft.backpressure allows. {NothingWritten}. Send fewer concurrent writes, and try "
                + "again.",
            RejectionCause.SlowMachine =>
                $"Too many writes are pending: more than {target} can apply in time. {NothingWritten}. Send fewer concurrent writes, or make its commands "
                + "faster, and try again.",
            RejectionCause.MemoryInUse =>
                $"Too many writes are waiting for memory, which a snapshot, a compaction or a deletion is about to free. {NothingWritten}; try again.",
            RejectionCause.MemoryBudget =>
                $"The memory budget of node {node} is exhausted: nothing was written. Reads, deletions and lease renewals still work. The leader's log "
                + "shows whether keys or a state machine use the memory. Free some of it, or give the node more memory.",
            RejectionCause.LargeDeletion =>
                "The request deletes too many keys: one request can delete only as many keys as fit in one eighth of each voter's memory budget, and at "
                + $"most {StoreLimits.KeysPerRevisionMax}. Nothing was done. Delete in batches: read keys with a limit, and delete up to the last key "
                + "returned. DeleteAllAsync, 'dengine delete --prefix --in-pieces' and POST /delete with a limit do this for you.",
            RejectionCause.DiskFull =>
                $"The disk of node {node} is full: nothing was written. Reads and deletions still work. Free space on the volume of its data directory, "
                + $"{(machine is "" ? "or delete keys" : "delete rows or keys, or send commands that are declared to shrink the state (Shrinks)")}. "
                + "No restart is needed.",
            RejectionCause.DiskExhausted =>
                $"The disk of node {node} is full, and has no space even for deletions: nothing was written. Reads still work. Free space on the volume "
                + "of its data directory, or enlarge the volume. If the volume shows free space, check its inodes (df -i) and quotas. No restart is "
                + "needed.",
            RejectionCause.LevelTooLow =>
                $"{subject} need feature level {FeatureLevel.From((ushort)rejection.Amount)}. Update every node, then run `dengine upgrade` (UpgradeAsync).",
            RejectionCause.Unreadable when subject is not "" => $"Node {node} cannot decode a command for {target}. {subject}",
            RejectionCause.Unreadable => $"Node {node} cannot decode this command for {target}. Run the same version of the application on every node.",
            RejectionCause.NoStore => $"Node {node} has no key-value store: storage.state_machine is \"none\". Enable the store on every node.",
            RejectionCause.MachineMissing => $"Node {node} does not have {target}. Update that node first.",
            RejectionCause.MachinesUnannounced => $"Node {node} has not announced its state machines yet. Try again.",
            RejectionCause.VersionNotRaised when subject is "" =>
                $"The command needs version {rejection.Amount} of {target}, and the cluster is at version {rejection.Limit}. {raise}",
            RejectionCause.VersionNotRaised => $"{lacksWord} {raise}",
            RejectionCause.VersionNotDeclared => $"{lacksWord} Declare version {rejection.Limit + 1} in its constructor. {raise}",
            RejectionCause.MemberOutdated => $"The command uses \"{subject}\", which {target} on node {node} cannot read. Update that node first.",
            RejectionCause.LeaderOutdated =>
                $"The leader cannot read this command for {target}, and node {node} runs newer code. "
                + $"The command may use something new. {raise} {subject}".TrimEnd(),
            RejectionCause.HeapBeingMeasured =>
                $"The heap of node {node} is nearly full, and the node is measuring the state size of \"{machine}\". Try again.",
            RejectionCause.HeapFull =>
                $"The state machine \"{machine}\" has no room to grow on node {node}, whose heap of {rejection.Limit >> 20} MiB is nearly full. "
                + $"{NothingWritten}. "
                + "Send commands that are declared to shrink the state (Shrinks), or give that node more memory. Reads and timers still work.",
            RejectionCause.HandlersUnregistered =>
                $"The event handlers of \"{machine}\" are not registered in the Raft log yet, and would miss the command's events. Try again.",
            RejectionCause.EventBound =>
                $"The stored events of \"{machine}\" have reached their limit of {rejection.Limit} bytes, because the handler {subject} has not handled "
                + $"{rejection.Amount} of them. {NothingWritten}. Run `dengine machine show {machine}` for the next steps.",
            RejectionCause.FedMachineFull =>
                $"The handlers of \"{machine}\" send commands to \"{subject}\", which has reached its event limit or memory limit. {NothingWritten}. Run "
                + $"`dengine machine show {subject}` for the next steps.",
            RejectionCause.IdempotencyKeys when rejection.Amount > 0 =>
                $"Too many idempotency keys: \"{machine}\" remembers {rejection.Amount} keys from the last 24 hours, and this caller has used up its share. "
                + $"{NothingWritten}. New keys are accepted again as old ones expire. Until then, send commands without a key.",
            RejectionCause.IdempotencyKeys when subject is not "" =>
                $"Too many idempotency keys: the keys that the user {owner} sent in the last minute have used up that user's share of the {rejection.Limit} "
                + $"bytes that \"{machine}\" reserves for them. Try again later.",
            RejectionCause.IdempotencyKeys =>
                $"Too many idempotency keys: the keys sent in the last minute have used up the {rejection.Limit} bytes that \"{machine}\" reserves for "
                + "them. Try again later.",
            RejectionCause.LeaseShare when subject is "" =>
                $"No lease was granted: {rejection.Amount} leases without an owner have used up their share of the data memory, and the rest is reserved "
                + "for keys. Revoke leases that are not needed (`dengine lease list`), or give the nodes more memory.",
            RejectionCause.LeaseShare =>
                $"No lease was granted: the user {owner} has {rejection.Amount} leases, which is that user's full share of the lease capacity. The rest is "
                + "reserved for other users. Revoke leases that are not needed; `dengine lease revoke --owner` revokes all leases of a user.",
            RejectionCause.RateQuota =>
                $"Rate limit exceeded: the user {owner} has reached its quota of {rejection.Limit} requests per second on node {node}. Nothing was done. "
                + $"Reduce the request rate, and try again. {RaiseQuota}",
            RejectionCause.LeaseQuota =>
                $"No lease was granted: the user {owner} has {rejection.Amount} leases, and its quota is {rejection.Limit} leases. Revoke some. {RaiseQuota}",
            RejectionCause.BytesQuota =>
                $"{NothingWritten}: the prefix {owner} would exceed its quota of {rejection.Limit} bytes, of which {rejection.Amount} are used. "
                + $"Write less, or delete keys there. {RaiseQuota}",
            RejectionCause.KeysQuota =>
                $"{NothingWritten}: the prefix {owner} would exceed its quota of {rejection.Limit} keys, of which {rejection.Amount} are used. "
                + $"Delete keys there. {RaiseQuota}",
            RejectionCause.QuotaUndecided => $"{NothingWritten}: writes in progress may use up the quota of {owner}, or are changing it. Try again.",
            RejectionCause.UnknownService =>
                $"Node {node} does not expose a service named \"{machine}\". On the nodes, register it with AddDEngineService, and expose its messages "
                + "with .Expose().",
            RejectionCause.BeyondLimits or RejectionCause.Halted or RejectionCause.UnknownMessage or RejectionCause.UnfitJson => subject,
            RejectionCause.Unstated or RejectionCause.NoLeader => TextOf(rejection.Status, target),
            _ =>
                $"Node {node} rejected the command for a reason that this client does not recognize ({rejection.Cause:D}). {NothingWritten}. Update DEngine "
                + "in this application.",
        };
    }

    /// <summary>Returns a message that covers every cause that a status can have.</summary>
    private static string TextOf(CommandStatus status, string target) => status switch
    {
        CommandStatus.Overloaded =>
            $"Too many writes are pending in the cluster: more than raft.backpressure or the memory budget allows, or than {target} can apply in time. "
            + $"{NothingWritten}; try again.",
        CommandStatus.StorageFull =>
            "The disk of the leader, or of a majority of the nodes, is full: nothing was written. Reads still work, and so do deletions while the space "
            + "reserved for them lasts. Delete keys, or free space on the volume of the data directory (the node's log names it). No restart is needed.",
        CommandStatus.Malformed =>
            $"The cluster rejected this write: it exceeds the cluster's limits (raft.limits), or the leader does not have {target} or cannot decode the "
            + "command. Run the same version of the application on every node.",
        _ => "Try again.",
    };
}
