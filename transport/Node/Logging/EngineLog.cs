using Microsoft.Extensions.Logging;

namespace DEngine.Engine;

/// <summary>The engine's log messages, in the categories DEngine.Engine, DEngine.Transport and DEngine.Roles.</summary>
internal static partial class EngineLog
{
    public const string EngineCategory = "DEngine.Engine";
    public const string TransportCategory = "DEngine.Transport";

    /// <summary>The category of the messages that scripts look for. They are meant to be shown at every log level.</summary>
    public const string RolesCategory = "DEngine.Roles";

    /// <summary>
    /// The category of the TLS messages. The server prints them at every log level, because an earlier warning would still appear to apply if the message about
    /// a renewal were hidden.
    /// </summary>
    public const string TlsCategory = "DEngine.Tls";

    [LoggerMessage(1, LogLevel.Information, "[Node {Node}] {From} → {To} (term {Term})")]
    public static partial void RoleChanged(ILogger logger, uint node, string from, string to, long term);

    [LoggerMessage(2, LogLevel.Information, "[Node {Node}] Became leader (term {Term})")]
    public static partial void BecameLeader(ILogger logger, uint node, long term);

    [LoggerMessage(3, LogLevel.Information, "[Node {Node}] Follows node {Leader} (term {Term})")]
    public static partial void Follows(ILogger logger, uint node, uint leader, long term);

    [LoggerMessage(10, LogLevel.Information, "[Node {Node}] Starting: cluster {Cluster}, listening on {Address}, {Storage}")]
    public static partial void Starting(ILogger logger, uint node, string cluster, string address, string storage);

    [LoggerMessage(11, LogLevel.Information, "[Node {Node}] No existing data was found: starting as a new node")]
    public static partial void NewNode(ILogger logger, uint node);

    [LoggerMessage(12, LogLevel.Information, "[Node {Node}] Recovered: "
        + "term {Term}, last entry {LastTerm}:{LastIndex}, snapshot up to {SnapshotIndex}, {TornBytes} torn bytes dropped")]
    public static partial void Recovered(ILogger logger, uint node, long term, long lastTerm, long lastIndex, long snapshotIndex, long tornBytes);

    [LoggerMessage(13, LogLevel.Warning, "[Node {Node}] {Notice}")]
    public static partial void Notice(ILogger logger, uint node, string notice);

    [LoggerMessage(14, LogLevel.Information, "[Node {Node}] Stopping")]
    public static partial void Stopping(ILogger logger, uint node);

    [LoggerMessage(15, LogLevel.Information, "[Node {Node}] Stopped: last entry {LastIndex}, durable up to {DurableIndex}")]
    public static partial void Stopped(ILogger logger, uint node, long lastIndex, long durableIndex);

    [LoggerMessage(16, LogLevel.Critical, "[Node {Node}] Fatal error, the process must exit: {Reason}")]
    public static partial void Fatal(ILogger logger, Exception error, uint node, string reason);

    [LoggerMessage(17, LogLevel.Error, "[Node {Node}] A LeaderChanged event handler failed")]
    public static partial void HandlerFailed(ILogger logger, Exception error, uint node);

    [LoggerMessage(18, LogLevel.Information, "[Node {Node}] Saved a snapshot up to entry {Index}, {Bytes} bytes")]
    public static partial void SnapshotSaved(ILogger logger, uint node, long index, long bytes);

    [LoggerMessage(19, LogLevel.Warning, "[Node {Node}] Not enough disk space for a snapshot in {Directory}. The log keeps growing until a snapshot is saved. "
        + "Free up disk space; the node retries every 10 s")]
    public static partial void SnapshotNotSaved(ILogger logger, uint node, string directory);

    [LoggerMessage(35, LogLevel.Warning, "[Node {Node}] Not enough disk space for the leader's snapshot (up to entry {Index}, {Bytes} bytes) in {Directory}. "
        + "This node cannot catch up. Free up disk space; the leader will send the snapshot again (logged once until a snapshot is received)")]
    public static partial void SnapshotRefused(ILogger logger, uint node, long index, long bytes, string directory);

    [LoggerMessage(43, LogLevel.Error, "[Node {Node}] The leader's snapshot up to entry {Index} arrived complete, but this node cannot use it: "
        + "{Problem} This node cannot catch up until it gets another snapshot (logged once until a snapshot is received)")]
    public static partial void SnapshotUseless(ILogger logger, uint node, long index, string problem);

    [LoggerMessage(36, LogLevel.Error, "[Node {Node}] The disk is full: there is no space for new data in {Directory}. "
        + "Reads still work, and so do deletions while the disk space reserved for them lasts. Delete keys or free up disk space; the node resumes "
        + "automatically, without a restart")]
    public static partial void StorageFull(ILogger logger, uint node, string directory);

    [LoggerMessage(37, LogLevel.Warning, "[Node {Node}] Disk space is available for the log again: this node has resumed")]
    public static partial void StorageHasRoom(ILogger logger, uint node);

    [LoggerMessage(33, LogLevel.Warning, "[Node {Node}] Corrupted data on disk was repaired from checksums in {Repairs} places. Check the disk")]
    public static partial void Repaired(ILogger logger, uint node, int repairs);

    [LoggerMessage(34, LogLevel.Error, "[Node {Node}] Corrupted data was found and set aside: {Damage}")]
    public static partial void Damaged(ILogger logger, uint node, string damage);

    [LoggerMessage(27, LogLevel.Warning, "[Node {Node}] The machine went down or its disk failed before acknowledged entries were flushed to disk "
        + "(the MemFirst strategy acknowledges them before the flush). "
        + "The log ends at entry {Last}. This node does not vote, lead or count toward a quorum until a leader has brought it up to date")]
    public static partial void RecoveringFromPowerLoss(ILogger logger, uint node, long last);

    [LoggerMessage(28, LogLevel.Warning, "[Node {Node}] Part of the log, or a snapshot that it depends on, is corrupted or missing. "
        + "The log is intact up to entry {Last}. This node does not vote, lead or count toward a quorum until a leader has sent it the missing entries")]
    public static partial void RecoveringFromDamage(ILogger logger, uint node, long last);

    [LoggerMessage(40, LogLevel.Information, "[Node {Node}] The members are {Members} from entry {Index} on{Legend}")]
    public static partial void MembersChanged(ILogger logger, uint node, string members, long index, string legend);

    [LoggerMessage(41, LogLevel.Error, "[Node {Node}] This node's data directory does not match the one recorded in the cluster membership ({Known}). "
        + "The node does not vote or count toward a quorum until it receives a newer membership that includes its current directory. "
        + "It logs a message when it does. If no such message follows, its disk was wiped or swapped: put the original directory back. "
        + "If that directory is lost, run `dengine replace {Node}`, unless cluster.replace_empty_after_secs is set (the leader then does so automatically)")]
    public static partial void Replaced(ILogger logger, uint node, string known);

    [LoggerMessage(47, LogLevel.Error, "[Node {Node}] This node is not a member of the cluster: it was removed, or was never added. "
        + "It does not participate, and leaves its data unchanged. Stop it, or add it with `dengine join {Node} --address HOST:PORT`")]
    public static partial void Removed(ILogger logger, uint node);

    [LoggerMessage(48, LogLevel.Error, "[Node {Node}] This node's data directory is an outdated copy: the node has run since the copy was made, "
        + "and its later votes and acknowledgments are missing. The node does not vote or count toward a quorum. Put the newest directory back. "
        + "If it is lost, stop the node, run `dengine reset`, start the node, and run `dengine replace {Node}`. "
        + "If no leader can be elected, do not reset any node, and see docs/operating/recovery.md")]
    public static partial void OlderImage(ILogger logger, uint node);

    [LoggerMessage(70, LogLevel.Error, "[Node {Node}] This node has formed its own cluster, but nodes from a different cluster list it as their peer. "
        + "It serves no requests while they do. To make it join them, keep a copy of its data directory, stop the node, run `dengine reset`, "
        + "list the other nodes in its initial_cluster, start it, and run `dengine replace {Node}`. If this node has the correct data, "
        + "reset the other nodes instead, or stop them and restart this node")]
    public static partial void OtherCluster(ILogger logger, uint node);

    [LoggerMessage(49, LogLevel.Warning, "[Node {Node}] The cluster recognizes this node's data directory again: the node counts toward a quorum again")]
    public static partial void Recognised(ILogger logger, uint node);

    [LoggerMessage(50, LogLevel.Error, "[Node {Node}] Node {Peer} is running on a different data directory than the one recorded in the cluster membership "
        + "({Known}), so it does not count toward a quorum. Put its original directory back. If that directory is lost, run `dengine replace {Peer}`, "
        + "unless cluster.replace_empty_after_secs is set (the leader then does so automatically)")]
    public static partial void PeerReplaced(ILogger logger, uint node, uint peer, string known);

    [LoggerMessage(51, LogLevel.Error, "[Node {Node}] A process that claims to be node {Peer} is running on an outdated or duplicate copy of that node's data "
        + "directory. Its messages are ignored. See the log of that process for what to do")]
    public static partial void PeerOlderImage(ILogger logger, uint node, uint peer);

    [LoggerMessage(52, LogLevel.Warning, "[Node {Node}] The replacement of node {Peer} is incomplete: {Reason}. "
        + "The cluster has {Voters} voters until that node can vote. Run `dengine replace {Peer}` to continue, unless that command is still running")]
    public static partial void ReplacementLeft(ILogger logger, uint node, uint peer, string reason, int voters);

    [LoggerMessage(42, LogLevel.Warning,
        "[Node {Node}] Waiting to form a new cluster of {Members}: every voter must respond first. Start all voters, or correct initial_cluster")]
    public static partial void Forming(ILogger logger, uint node, string members);

    [LoggerMessage(29, LogLevel.Error, "[Node {Node}] No leader can be elected, because a majority of the voters have lost entries that they acknowledged. "
        + "After a power loss, start all voters: the cluster recovers automatically when every voter has responded. "
        + "After data corruption, or if a voter is permanently lost, an operator must run `dengine accept-loss`. "
        + "That can lose acknowledged writes, so copy the data directories first")]
    public static partial void MajorityLost(ILogger logger, uint node);

    [LoggerMessage(30, LogLevel.Error, "[Node {Node}] A majority of the voters lost power at the same time, and every voter has now responded. "
        + "The cluster continues with the longest log, which ends at entry {Required}. Acknowledged writes after that entry may be lost. "
        + "This node's log ends at entry {Last}")]
    public static partial void LossAccepted(ILogger logger, uint node, long required, long last);

    [LoggerMessage(31, LogLevel.Error, "[Node {Node}] An operator has accepted that acknowledged writes may be lost. "
        + "The cluster continues with the longest known log, which ends at entry {Required}. This node's log ends at entry {Last}")]
    public static partial void LossOrdered(ILogger logger, uint node, long required, long last);

    [LoggerMessage(32, LogLevel.Warning, "[Node {Node}] Recovered: this node has caught up to entry {Last}, and votes and counts toward a quorum again")]
    public static partial void RecoveryEnded(ILogger logger, uint node, long last);

    [LoggerMessage(39, LogLevel.Warning, "[Node {Node}] Recovered: the corrupted part of the log was repaired from peers, and the log ends at entry {Last}. "
        + "This node votes and counts toward a quorum again")]
    public static partial void Filled(ILogger logger, uint node, long last);

    [LoggerMessage(60, LogLevel.Error, "[Node {Node}] Node {Peer} sent a message that violates the protocol: {Word}. "
        + "The message was rejected and had no effect. Check that machine's memory, its binary, and which node's data directory it uses ({More} similar "
        + "messages suppressed; logged at most once a minute)")]
    public static partial void Refused(ILogger logger, uint node, uint peer, string word, int more);

    [LoggerMessage(89, LogLevel.Error,
        "[Node {Node}] Failed to write a snapshot. No data is lost, but the log grows in memory and on disk until the cause is fixed. {Problem}")]
    public static partial void CaptureFailed(ILogger logger, uint node, string problem);

    [LoggerMessage(46, LogLevel.Error, "[Node {Node}] A majority of the voters have lost acknowledged entries that a learner still holds, "
        + "or a witness has seen, up to entry {Held}. This node's log ends at entry {Last}. The voters do not discard those entries automatically. "
        + "To keep them, back up the learner and restore the cluster from that backup. Otherwise, run `dengine accept-loss` to discard them. "
        + "A witness has no data to back up: pass its ID to `dengine accept-loss --give-up`, then reset and replace it")]
    public static partial void HeldByLearner(ILogger logger, uint node, long held, long last);

    [LoggerMessage(54, LogLevel.Error, "[Node {Node}] This node has lost entries that it acknowledged, and is waiting for a leader. "
        + "No leader can be elected without node {Missing}, which has not responded for a long time. Start that node, or find out why it is unreachable. "
        + "Only if it is permanently lost, run `dengine accept-loss` against this node; acknowledged writes may be lost")]
    public static partial void MembersMissing(ILogger logger, uint node, string missing);

    [LoggerMessage(45, LogLevel.Error, "[Node {Node}] This node holds entries up to {Term}:{Index} (term:index) "
        + "that the cluster discarded when a data loss was accepted (a majority had lost data, and the cluster continued without it). "
        + "The leader has {LeaderTerm}:{LeaderIndex} instead. The node does not participate and serves no requests. "
        + "Keep a copy of its data directory, which may be the only one with these entries. "
        + "Then start the node on an empty directory and run `dengine replace {Node}`")]
    public static partial void Abandoned(ILogger logger, uint node, long term, long index, long leaderTerm, long leaderIndex);

    [LoggerMessage(26, LogLevel.Information, "[Node {Node}] Received a snapshot up to entry {Index} from the leader, {Bytes} bytes")]
    public static partial void SnapshotReceived(ILogger logger, uint node, long index, long bytes);

    [LoggerMessage(61, LogLevel.Error, "[Node {Node}] The state has diverged: the digest at entry {Index} is {Own:x16} on this node and {Others:x16} on node "
        + "{Other}. This node serves no requests until a majority has determined which is correct")]
    public static partial void StateDiffers(ILogger logger, uint node, long index, ulong own, uint other, ulong others);

    [LoggerMessage(62, LogLevel.Warning, "[Node {Node}] A majority has confirmed that this node's state is correct up to entry {Index}: "
        + "the node is serving requests again")]
    public static partial void StateConfirmed(ILogger logger, uint node, long index);

    [LoggerMessage(63, LogLevel.Warning, "[Node {Node}] Background verification found and repaired corrupted data on disk: {Repaired}. Check the disk")]
    public static partial void ScrubRepaired(ILogger logger, uint node, string repaired);

    [LoggerMessage(64, LogLevel.Error, "[Node {Node}] Background verification found corrupted data: {Damage}. "
        + "The node still has the affected entries in memory, and deletes that part of the log as soon as a snapshot covers the entries up to {Index}. "
        + "Check the disk")]
    public static partial void ScrubFoundLog(ILogger logger, uint node, string damage, long index);

    [LoggerMessage(65, LogLevel.Error, "[Node {Node}] Background verification found corrupted data: {Damage}. No data is lost. Check the disk")]
    public static partial void ScrubFound(ILogger logger, uint node, string damage);

    [LoggerMessage(38, LogLevel.Error, "[Node {Node}] A corrupted snapshot was not sent: {Damage}. Check the disk")]
    public static partial void SnapshotNotSent(ILogger logger, uint node, string damage);

    [LoggerMessage(20, LogLevel.Information, "[Node {Node}] Connected to node {Peer} at {Address}")]
    public static partial void PeerConnected(ILogger logger, uint node, uint peer, string address);

    [LoggerMessage(21, LogLevel.Warning, "[Node {Node}] No connection to node {Peer} at {Address}: {Reason}; retrying until connected")]
    public static partial void PeerLost(ILogger logger, uint node, uint peer, string address, string reason);

    [LoggerMessage(22, LogLevel.Error, "[Node {Node}] The server at {Address}, expected to be node {Peer}, rejected this node: {Reason}")]
    public static partial void PeerRefuses(ILogger logger, uint node, uint peer, string address, string reason);

    [LoggerMessage(23, LogLevel.Warning,
        "[Node {Node}] Closed a connection from {Source}: {Reason} ({More} similar messages for that address suppressed; logged at most once a minute)")]
    public static partial void ConnectionRefused(ILogger logger, uint node, string source, string reason, int more);

    [LoggerMessage(68, LogLevel.Error, "[Node {Node}] Two processes claim to be node {Peer}: the second one has connected from {Source}, "
        + "and uses a different data directory or a copy of the first one's. Neither is disconnected, and at most one directory counts toward a quorum. "
        + "Stop the process that should not be running. If node {Peer} has just lost power or its disk, no action is needed: its old connection closes within "
        + "a minute")]
    public static partial void PeerTwice(ILogger logger, uint node, uint peer, string source);

    [LoggerMessage(69, LogLevel.Error, "[Node {Node}] The disk is not responding, so this node is stopping without waiting for it. "
        + "No more writes are acknowledged. {Directory} stays locked until the disk responds or this process exits")]
    public static partial void DiskHangs(ILogger logger, uint node, string directory);

    [LoggerMessage(269, LogLevel.Error, "[Node {Node}] {Call} has not returned, so this node is stopping without waiting for it. "
        + "No more writes are acknowledged. {Directory} stays locked until the call returns or this process exits")]
    public static partial void CallHangs(ILogger logger, uint node, string call, string directory);

    [LoggerMessage(66, LogLevel.Error,
        "[Node {Node}] A connection from {Source} was closed because of an internal error: {Reason}. The node keeps running; please report this as a bug")]
    public static partial void ConnectionFailed(ILogger logger, Exception error, uint node, string source, string reason);

    [LoggerMessage(67, LogLevel.Error, "[Node {Node}] A component of the node failed to stop cleanly: {Reason}. Shutdown continues")]
    public static partial void StopFailed(ILogger logger, Exception error, uint node, string reason);

    [LoggerMessage(24, LogLevel.Error, "[Node {Node}] Cannot accept new connections at the moment: {Reason}")]
    public static partial void ListenerTrouble(ILogger logger, uint node, string reason);

    [LoggerMessage(100, LogLevel.Information, "[Node {Node}] The memory budget and ulimit -n allow at most {Connections} client connections")]
    public static partial void FewerConnections(ILogger logger, uint node, int connections);

    [LoggerMessage(101, LogLevel.Error, "[Node {Node}] A client read failed: {Reason} ({More} similar messages suppressed; logged at most once a minute)")]
    public static partial void Unreadable(ILogger logger, uint node, string reason, int more);

    [LoggerMessage(104, LogLevel.Warning, "[Node {Node}] A large response at revision {Revision} was aborted: the client read it so slowly that the node "
        + "stopped keeping old key versions for it, and that revision has been compacted. "
        + "Read fewer keys at a time, keep more history, or give the node more memory: "
        + "see docs/reference/limits.md ({More} similar messages suppressed; logged at most once a minute)")]
    public static partial void AnswerOvertaken(ILogger logger, uint node, long revision, int more);

    [LoggerMessage(102, LogLevel.Debug, "[Node {Node}] {Explanation}")]
    public static partial void Explained(ILogger logger, uint node, string explanation);

    [LoggerMessage(103, LogLevel.Debug, "[Node {Node}] No connection to node {Peer} at {Address}, trying again: {Reason}")]
    public static partial void DialFailed(ILogger logger, uint node, uint peer, string address, string reason);

    [LoggerMessage(25, LogLevel.Error, "[Node {Node}] Node {Peer} sent a message that cannot be decoded ({Reason}). "
        + "The cause is a DEngine version mismatch or a bug ({More} similar messages suppressed; logged at most once a minute)")]
    public static partial void Undecodable(ILogger logger, uint node, uint peer, string reason, int more);

    [LoggerMessage(510, LogLevel.Error, "[Node {Node}] {Damage}. Reads of that value fail on this node; its key is {Key}. {Advice} Check the disk")]
    public static partial void PagesDamaged(ILogger logger, uint node, string damage, string key, string advice);

    [LoggerMessage(511, LogLevel.Information, "[Node {Node}] The store's pages no longer contain any corrupted values")]
    public static partial void PagesMended(ILogger logger, uint node);

    [LoggerMessage(463, LogLevel.Warning,
        "[Node {Node}] The cluster continued after a data loss, and the lost entries include the one that enabled authentication, "
        + "so this leader is enabling authentication again. {Advice}")]
    public static partial void LoginsRequiredAgain(ILogger logger, uint node, string advice);
}
