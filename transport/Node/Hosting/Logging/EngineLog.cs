using Microsoft.Extensions.Logging;

namespace DEngine.Engine;

/// <summary>Everything an engine logs. Categories: DEngine.Engine, DEngine.Transport, DEngine.Roles.</summary>
internal static partial class EngineLog
{
    public const string EngineCategory = "DEngine.Engine";
    public const string TransportCategory = "DEngine.Transport";

    /// <summary>Lines that scripts look for; meant to be shown at every level.</summary>
    public const string RolesCategory = "DEngine.Roles";

    /// <summary>A server prints these at every level: without the line of a renewal, an earlier warning would be the last word.</summary>
    public const string TlsCategory = "DEngine.Tls";

    [LoggerMessage(1, LogLevel.Information, "[Node {Node}] {From} → {To} (term {Term})")]
    public static partial void RoleChanged(ILogger logger, uint node, string from, string to, long term);

    [LoggerMessage(2, LogLevel.Information, "[Node {Node}] Became leader (term {Term})")]
    public static partial void BecameLeader(ILogger logger, uint node, long term);

    [LoggerMessage(3, LogLevel.Information, "[Node {Node}] Follows node {Leader} (term {Term})")]
    public static partial void Follows(ILogger logger, uint node, uint leader, long term);

    [LoggerMessage(10, LogLevel.Information, "[Node {Node}] Starting: cluster {Cluster}, listening on {Address}, {Storage}")]
    public static partial void Starting(ILogger logger, uint node, string cluster, string address, string storage);

    [LoggerMessage(11, LogLevel.Information, "[Node {Node}] Nothing was stored here before: a new node")]
    public static partial void NewNode(ILogger logger, uint node);

    [LoggerMessage(12, LogLevel.Information, "[Node {Node}] Recovered: term {Term}, last entry {LastTerm}:{LastIndex}, snapshot up to {SnapshotIndex}, {TornBytes} torn bytes dropped")]
    public static partial void Recovered(ILogger logger, uint node, long term, long lastTerm, long lastIndex, long snapshotIndex, long tornBytes);

    [LoggerMessage(13, LogLevel.Warning, "[Node {Node}] {Notice}")]
    public static partial void Notice(ILogger logger, uint node, string notice);

    [LoggerMessage(14, LogLevel.Information, "[Node {Node}] Stopping")]
    public static partial void Stopping(ILogger logger, uint node);

    [LoggerMessage(15, LogLevel.Information, "[Node {Node}] Stopped: last entry {LastIndex}, durable up to {DurableIndex}")]
    public static partial void Stopped(ILogger logger, uint node, long lastIndex, long durableIndex);

    [LoggerMessage(16, LogLevel.Critical, "[Node {Node}] Cannot go on, this process has to end: {Reason}")]
    public static partial void Fatal(ILogger logger, Exception error, uint node, string reason);

    [LoggerMessage(17, LogLevel.Error, "[Node {Node}] A handler of LeaderChanged failed")]
    public static partial void HandlerFailed(ILogger logger, Exception error, uint node);

    [LoggerMessage(18, LogLevel.Information, "[Node {Node}] Saved a snapshot up to entry {Index}, {Bytes} bytes")]
    public static partial void SnapshotSaved(ILogger logger, uint node, long index, long bytes);

    [LoggerMessage(19, LogLevel.Warning, "[Node {Node}] No room for a snapshot in {Directory}: the log goes on growing until there is. "
        + "Make room there; it is tried again every 10 s")]
    public static partial void SnapshotNotSaved(ILogger logger, uint node, string directory);

    [LoggerMessage(35, LogLevel.Warning, "[Node {Node}] No room for the leader's snapshot up to entry {Index}, {Bytes} bytes, in {Directory}: this node stays behind until there is. "
        + "Make room there; the leader offers it again (said once until one has come)")]
    public static partial void SnapshotRefused(ILogger logger, uint node, long index, long bytes, string directory);

    [LoggerMessage(43, LogLevel.Error, "[Node {Node}] The leader's snapshot up to entry {Index} has come whole and is of no use here: {Problem} This node stays behind until it gets "
        + "another one (said once until one has come)")]
    public static partial void SnapshotUseless(ILogger logger, uint node, long index, string problem);

    [LoggerMessage(36, LogLevel.Error, "[Node {Node}] The disk is full: no room for new data in {Directory}. Reads go on, and so do deletions while their reserve lasts. "
        + "Delete keys, or make room there; the node goes on by itself, without a restart")]
    public static partial void StorageFull(ILogger logger, uint node, string directory);

    [LoggerMessage(37, LogLevel.Warning, "[Node {Node}] There is room for the log again: this node goes on")]
    public static partial void StorageHasRoom(ILogger logger, uint node);

    [LoggerMessage(33, LogLevel.Warning, "[Node {Node}] Damaged on disk and put right, since checksums say what it was: {Repairs} places. Look after the disk")]
    public static partial void Repaired(ILogger logger, uint node, int repairs);

    [LoggerMessage(34, LogLevel.Error, "[Node {Node}] Damaged and set aside: {Damage}")]
    public static partial void Damaged(ILogger logger, uint node, string damage);

    [LoggerMessage(27, LogLevel.Warning, "[Node {Node}] The machine went down, or its disk failed, with entries that were acknowledged and not synced yet (MemFirst). The log ends at {Last}; "
        + "this node does not vote, lead or count until a leader has brought it up to date")]
    public static partial void RecoveringFromPowerLoss(ILogger logger, uint node, long last);

    [LoggerMessage(28, LogLevel.Warning, "[Node {Node}] Part of the log, or a snapshot that it rests on, is damaged or gone. "
        + "What is left is sound up to entry {Last}; this node does not vote, lead or count until a leader has given the rest back")]
    public static partial void RecoveringFromDamage(ILogger logger, uint node, long last);

    [LoggerMessage(40, LogLevel.Information, "[Node {Node}] The members are {Members} from entry {Index} on{Legend}")]
    public static partial void MembersChanged(ILogger logger, uint node, string members, long index, string legend);

    [LoggerMessage(41, LogLevel.Error, "[Node {Node}] The members know this node by another data directory ({Known}). It does not vote and does not count until "
        + "it hears of newer members that know the present directory, and logs that. If it does not, its disk was wiped or swapped: put the old directory back; if it is gone, say `dengine replace {Node}`"
        + ", unless cluster.replace_empty_after_secs is set")]
    public static partial void Replaced(ILogger logger, uint node, string known);

    [LoggerMessage(47, LogLevel.Error, "[Node {Node}] This node is not a member: it has been removed, or never was one. It stays out, and leaves its data as it is. "
        + "Stop it, or add it with `dengine join {Node} --address HOST:PORT`")]
    public static partial void Removed(ILogger logger, uint node);

    [LoggerMessage(48, LogLevel.Error, "[Node {Node}] This node's data directory is an older image of itself: there has been a later life of it, whose votes and acknowledgements are "
        + "not in it. It does not vote and does not count. Put the newest directory back; if it is gone, stop the node, say `dengine reset`, start it, and say `dengine replace {Node}`. "
        + "Where no leader can be elected, reset nothing and see docs/operating/recovery.md")]
    public static partial void OlderImage(ILogger logger, uint node);

    [LoggerMessage(70, LogLevel.Error, "[Node {Node}] This node has formed a cluster by itself, and nodes that take it for their peer belong to another one. "
        + "It serves nothing while they do. To have it join them, keep a copy of its data directory, stop the node, say `dengine reset`, list them in its initial_cluster, "
        + "start it, and say `dengine replace {Node}`. If its data is the right one, reset the others instead, or stop them and restart this node")]
    public static partial void OtherCluster(ILogger logger, uint node);

    [LoggerMessage(49, LogLevel.Warning, "[Node {Node}] Nothing speaks against this node's data directory any more: it counts again")]
    public static partial void Recognised(ILogger logger, uint node);

    [LoggerMessage(50, LogLevel.Error, "[Node {Node}] Node {Peer} answers on another data directory than the members know ({Known}): it counts for nothing. Put the old directory back there; "
        + "if it is gone, say `dengine replace {Peer}`, unless cluster.replace_empty_after_secs is set")]
    public static partial void PeerReplaced(ILogger logger, uint node, uint peer, string known);

    [LoggerMessage(51, LogLevel.Error, "[Node {Node}] A process that says it is node {Peer} runs on an older image of that node's data directory, or on a copy: its messages are ignored. Its own "
        + "log says what to do")]
    public static partial void PeerOlderImage(ILogger logger, uint node, uint peer);

    [LoggerMessage(52, LogLevel.Warning, "[Node {Node}] The replacement of node {Peer} is not over: {Reason}. The cluster has {Voters} voters until that node votes. "
        + "Say `dengine replace {Peer}` to go on, unless that command still runs")]
    public static partial void ReplacementLeft(ILogger logger, uint node, uint peer, string reason, int voters);

    [LoggerMessage(42, LogLevel.Warning, "[Node {Node}] A new cluster of {Members} is formed when every voter has been heard from: start them all, or correct initial_cluster")]
    public static partial void Forming(ILogger logger, uint node, string members);

    [LoggerMessage(29, LogLevel.Error, "[Node {Node}] A majority of the voters lacks what it has acknowledged, so there is no leader. After a loss of power the cluster goes on by itself "
        + "when every voter has reported: start them all. After damage, or where a voter is gone for good, it waits for an operator to say `dengine accept-loss`; acknowledged writes may be lost then, "
        + "so copy the data directories first")]
    public static partial void MajorityLost(ILogger logger, uint node);

    [LoggerMessage(30, LogLevel.Error, "[Node {Node}] Every voter has reported, and a majority had lost power at once: the longest log, up to entry {Required}, goes on. "
        + "Acknowledged writes behind it may be lost. This node's log ends at {Last}")]
    public static partial void LossAccepted(ILogger logger, uint node, long required, long last);

    [LoggerMessage(31, LogLevel.Error, "[Node {Node}] An operator has accepted that acknowledged writes may be lost: the longest log known, up to entry {Required}, goes on. "
        + "This node's log ends at {Last}")]
    public static partial void LossOrdered(ILogger logger, uint node, long required, long last);

    [LoggerMessage(32, LogLevel.Warning, "[Node {Node}] Recovered: this node is up to date with entry {Last}, and votes and counts again")]
    public static partial void RecoveryEnded(ILogger logger, uint node, long last);

    [LoggerMessage(39, LogLevel.Warning, "[Node {Node}] Recovered: peers have given back what damage had taken from the log, which ends with entry {Last}; this node votes and counts again")]
    public static partial void Filled(ILogger logger, uint node, long last);

    [LoggerMessage(60, LogLevel.Error, "[Node {Node}] Node {Peer} says what no correct node says: {Word}. It was refused, and nothing has come of it. "
        + "Look after that machine: its memory, its program, and whose data directory it runs on ({More} more of the kind since this was last said; at most once a minute)")]
    public static partial void Refused(ILogger logger, uint node, uint peer, string word, int more);

    [LoggerMessage(89, LogLevel.Error, "[Node {Node}] No snapshot was written. Nothing is lost, but the log grows in memory and on disk until this is mended. {Problem}")]
    public static partial void CaptureFailed(ILogger logger, uint node, string problem);

    [LoggerMessage(46, LogLevel.Error, "[Node {Node}] A majority of the voters lacks what it acknowledged, and a learner still holds it, or a witness has seen it, up to entry {Held}; this node's log ends at "
        + "{Last}. The voters do not give that up by themselves. Make a backup of the learner and restore the cluster from it, or give up what it holds and say: dengine accept-loss. "
        + "A witness has no data: name it with --give-up, then reset and replace it")]
    public static partial void HeldByLearner(ILogger logger, uint node, long held, long last);

    [LoggerMessage(54, LogLevel.Error, "[Node {Node}] This node lacks what it has acknowledged and waits for a leader. None can be elected without node {Missing}, silent for long. "
        + "Start it, or see why it cannot be reached. Only if it will not come back, say `dengine accept-loss` to this node; acknowledged writes may be lost")]
    public static partial void MembersMissing(ILogger logger, uint node, string missing);

    [LoggerMessage(45, LogLevel.Error, "[Node {Node}] This node holds entries, up to {Term}:{Index}, that the cluster has given up in an accepted loss: the leader has "
        + "{LeaderTerm}:{LeaderIndex} instead. The node takes no part and serves nothing. Keep a copy of its data directory, for it may be the only one with these "
        + "entries. Then start the node on an empty directory and run: dengine replace {Node}")]
    public static partial void Abandoned(ILogger logger, uint node, long term, long index, long leaderTerm, long leaderIndex);

    [LoggerMessage(26, LogLevel.Information, "[Node {Node}] Received a snapshot up to entry {Index} from the leader, {Bytes} bytes")]
    public static partial void SnapshotReceived(ILogger logger, uint node, long index, long bytes);

    [LoggerMessage(61, LogLevel.Error, "[Node {Node}] What is applied up to entry {Index} comes to {Own:x16} here and to {Others:x16} on node {Other}: one of them is wrong. Nothing is served until a majority has decided which")]
    public static partial void StateDiffers(ILogger logger, uint node, long index, ulong own, uint other, ulong others);

    [LoggerMessage(62, LogLevel.Warning, "[Node {Node}] A majority has applied up to entry {Index} what this node has: it serves again")]
    public static partial void StateConfirmed(ILogger logger, uint node, long index);

    [LoggerMessage(63, LogLevel.Warning, "[Node {Node}] Found damaged on disk while running, and put right: {Repaired}. Look after the disk")]
    public static partial void ScrubRepaired(ILogger logger, uint node, string repaired);

    [LoggerMessage(64, LogLevel.Error, "[Node {Node}] Found while running: {Damage}. The node holds all of it in memory: as soon as a snapshot has the entries up to "
        + "{Index}, that part of the log is dropped. Look after the disk")]
    public static partial void ScrubFoundLog(ILogger logger, uint node, string damage, long index);

    [LoggerMessage(65, LogLevel.Error, "[Node {Node}] Found while running: {Damage}. Nothing is lost with it. Look after the disk")]
    public static partial void ScrubFound(ILogger logger, uint node, string damage);

    [LoggerMessage(38, LogLevel.Error, "[Node {Node}] Not sent: {Damage}. Look after the disk")]
    public static partial void SnapshotNotSent(ILogger logger, uint node, string damage);

    [LoggerMessage(20, LogLevel.Information, "[Node {Node}] Connected to node {Peer} at {Address}")]
    public static partial void PeerConnected(ILogger logger, uint node, uint peer, string address);

    [LoggerMessage(21, LogLevel.Warning, "[Node {Node}] No connection to node {Peer} at {Address}: {Reason}; trying again until there is one")]
    public static partial void PeerLost(ILogger logger, uint node, uint peer, string address, string reason);

    [LoggerMessage(22, LogLevel.Error, "[Node {Node}] {Address}, which should be node {Peer}, refuses this node: {Reason}")]
    public static partial void PeerRefuses(ILogger logger, uint node, uint peer, string address, string reason);

    [LoggerMessage(23, LogLevel.Warning, "[Node {Node}] Closed a connection from {Source}: {Reason} ({More} more from there since this was last said; at most once a minute)")]
    public static partial void ConnectionRefused(ILogger logger, uint node, string source, string reason, int more);

    [LoggerMessage(68, LogLevel.Error, "[Node {Node}] Two processes say that they are node {Peer}: the later one has connected from {Source}, on another data directory or a copy of the first one's. "
        + "Neither cuts the other off, and the members count one directory at most. Stop the one that does not belong there. If node {Peer} has just lost its power or its disk, there is nothing to "
        + "stop: its old connection ends within a minute")]
    public static partial void PeerTwice(ILogger logger, uint node, uint peer, string source);

    [LoggerMessage(69, LogLevel.Error, "[Node {Node}] The disk does not answer, and this node stops without it. Nothing is acknowledged any more. {Directory} stays locked until the disk answers or "
        + "this process ends")]
    public static partial void DiskHangs(ILogger logger, uint node, string directory);

    [LoggerMessage(269, LogLevel.Error, "[Node {Node}] {Call} has not returned, and this node stops without it. Nothing is acknowledged any more. {Directory} stays locked until the call "
        + "returns or this process ends")]
    public static partial void CallHangs(ILogger logger, uint node, string call, string directory);

    [LoggerMessage(66, LogLevel.Error, "[Node {Node}] A connection from {Source} was closed by a fault on this side: {Reason}. The node goes on; please report this")]
    public static partial void ConnectionFailed(ILogger logger, Exception error, uint node, string source, string reason);

    [LoggerMessage(67, LogLevel.Error, "[Node {Node}] A part of the node did not stop as it should: {Reason}. The stop goes on")]
    public static partial void StopFailed(ILogger logger, Exception error, uint node, string reason);

    [LoggerMessage(24, LogLevel.Error, "[Node {Node}] No new connections can be taken at the moment: {Reason}")]
    public static partial void ListenerTrouble(ILogger logger, uint node, string reason);

    [LoggerMessage(100, LogLevel.Information, "[Node {Node}] The memory budget and ulimit -n leave room for {Connections} connections of clients")]
    public static partial void FewerConnections(ILogger logger, uint node, int connections);

    [LoggerMessage(101, LogLevel.Error, "[Node {Node}] A client's read has failed: {Reason} ({More} more since this was last said; at most once a minute)")]
    public static partial void Unreadable(ILogger logger, uint node, string reason, int more);

    [LoggerMessage(104, LogLevel.Warning, "[Node {Node}] A long answer of revision {Revision} was broken off: its client was so slow that the node gave up the old versions, and that revision is compacted. "
        + "Read fewer keys at a time, keep more history, or give the node more memory: see docs/reference/limits.md ({More} more since this was last said; at most once a minute)")]
    public static partial void AnswerOvertaken(ILogger logger, uint node, long revision, int more);

    [LoggerMessage(102, LogLevel.Debug, "[Node {Node}] {Explanation}")]
    public static partial void Explained(ILogger logger, uint node, string explanation);

    [LoggerMessage(103, LogLevel.Debug, "[Node {Node}] No connection to node {Peer} at {Address}, trying again: {Reason}")]
    public static partial void DialFailed(ILogger logger, uint node, uint peer, string address, string reason);

    [LoggerMessage(25, LogLevel.Error, "[Node {Node}] Node {Peer} sends what cannot be read ({Reason}): another version, or a mistake ({More} more since this was last said; at most once a "
        + "minute)")]
    public static partial void Undecodable(ILogger logger, uint node, uint peer, string reason, int more);

    [LoggerMessage(510, LogLevel.Error, "[Node {Node}] {Damage}. Reads of that value fail here; its key is {Key}. {Advice} Look after the disk")]
    public static partial void PagesDamaged(ILogger logger, uint node, string damage, string key, string advice);

    [LoggerMessage(511, LogLevel.Information, "[Node {Node}] No value in the pages is damaged any more")]
    public static partial void PagesMended(ILogger logger, uint node);

    [LoggerMessage(463, LogLevel.Warning, "[Node {Node}] The accepted loss has given up the entry that turned logins on, so this leader turns them on again. {Advice}")]
    public static partial void LoginsRequiredAgain(ILogger logger, uint node, string advice);
}
