using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Core.Reads;
using DEngine.Core.Replication;
using DEngine.Core.Tests.Raft.Decisions;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Core.Tests.Search;

/// <summary>An in-flight message, with its sender's directory stamp.</summary>
internal sealed record InFlightMessage(int From, int To, MessageKind Kind, object Message, Entry[] Entries, int Bytes, DirectoryStamp Sender);

/// <summary>
/// The cluster of the random Raft search. Its nodes are bare: they run only the Raft protocol, and do nothing unless a step tells them to. It
/// executes the steps that the adversary generates, and checks the safety properties after every input to a node.
/// </summary>
internal sealed class BareCluster
{
    /// <summary>A value of <see cref="Steps"/> that lies after the end of every stall.</summary>
    public const int Healed = int.MaxValue;

    /// <summary>The most messages in flight. Beyond this, the oldest one is dropped.</summary>
    private const int MailMax = 60;

    private readonly BareNode[] _nodes;
    private readonly List<InFlightMessage> _mail = [];
    private readonly MessageDecoder _decoder = new();
    private readonly LossBudget _losses;
    private readonly CommitRule _commits = new();
    private List<string>? _trace;
    private ulong _directories;
    private int _proposals;
    private int _inputs;

    /// <summary>The commit position that the disks were last checked against, or null if a disk has changed since.</summary>
    private LogPosition? _disksCheckedAt;

    /// <param name="plan">The plan of the run.</param>
    /// <param name="story">Receives a trace line for each input, or null to keep no trace.</param>
    public BareCluster(SearchPlan plan, List<string>? story)
    {
        (Plan, _losses) = (plan, new LossBudget(SetOf(plan.Founders.Voters)));
        _nodes = [.. Enumerable.Range(0, plan.Nodes).Select(node => new BareNode(this, IdOf(node), NewDisk(), TimeSpan.Zero))];
        if (plan.IsFormed)
        {
            var all = new Step(StepKind.TimeOut, Node: 0, Peer: 0, Group: -1, Choice: 0, EndsPass: true);
            Do(all);
            Do(all with { Kind = StepKind.Exchange, Choice = 15 });
        }

        _trace = story;
    }

    public SearchPlan Plan { get; }

    public RaftProperties Properties { get; } = new();

    /// <summary>The content of every snapshot, so that its chunks need carry none.</summary>
    public Dictionary<SnapshotId, Image> SnapshotContents { get; } = [];

    public int Starts { get; set; }

    /// <summary>The number of steps in which something has happened. Stalls are measured in it.</summary>
    public int Steps { get; private set; }

    public RareStates Reached { get; set; }

    public IReadOnlyList<BareNode> Nodes => _nodes;

    public IReadOnlyList<InFlightMessage> Mail => _mail;

    private int Recovering => Enumerable.Range(0, _nodes.Length).Sum(node => _nodes[node].Disk.Recovery == RecoveryReason.None ? 0 : 1 << node);

    public void Post(BareNode from, NodeId to, ReadOnlySpan<byte> frame)
    {
        if (_mail.Count == MailMax) _mail.RemoveAt(0);
        var router = new MessageRouter(this, from, to);
        Assert.Equal(DecodeError.None, _decoder.DecodePeerMessage(frame.ToArray(), ref router));
    }

    /// <returns>Whether anything has happened.</returns>
    public bool Do(Step step)
    {
        (int inputs, int mail) = (_inputs, _mail.Count);
        if (step.Kind == StepKind.Campaign) Campaign(step);
        else if (step.Kind == StepKind.Exchange) Exchange(step);
        else if (Input(step, _nodes[step.Node])) AfterInput(step.Node, step.EndsPass);

        // Most read requests arrive immediately, even across a partition, because a leader that is cut off soon steps down.
        if (step is { Kind: StepKind.Read, Choice: < 12 } && _mail.Count > mail && _mail[^1] is { Message: ReadIndexRequest } request)
        {
            _mail.Remove(request);
            Deliver(request);
            AfterInput(request.To, endsPass: true);
        }

        if (_inputs == inputs && _mail.Count == mail) return false;
        Steps++;
        return true;
    }

    /// <summary>Ends all stalls permanently. The trace ends here too, because the rest is long and has no choices.</summary>
    public void Heal()
    {
        _trace?.Add("all faults end");
        (Steps, _trace) = (Healed, null);
    }

    /// <summary>Advances every clock by one heartbeat interval, and lets all disks and links work until the cluster is quiet.</summary>
    public void RunOneHeartbeat()
    {
        foreach (BareNode node in _nodes) node.Now += Plan.Options.HeartbeatInterval;
        for (int node = 0; node < _nodes.Length; node++)
        {
            if (_nodes[node].Raft.NextDeadline > _nodes[node].Now && _nodes[node].Raft.Effects.IsEmpty) continue;
            _nodes[node].Raft.Tick(_nodes[node].Now);
            AfterInput(node, endsPass: true);
        }

        Exchange(new Step(StepKind.Exchange, Node: 0, Peer: 0, Group: -1, Choice: 15, EndsPass: true));
    }

    private static NodeId IdOf(int node) => new((uint)node + 1);

    private static int SetOf(ReadOnlySpan<NodeId> nodes) => nodes.ToArray().Sum(id => 1 << ((int)id.Value - 1));

    private static int StallSteps(Step step) => 4 * (step.Choice + 1);

    private BareDisk NewDisk() => new(new NodeIdentity(++_directories));

    /// <returns>Whether the node has had an input.</returns>
    private bool Input(Step step, BareNode node)
    {
        RaftNode raft = node.Raft;
        switch (step.Kind)
        {
            case StepKind.Deliver or StepKind.Repeat:
                List<InFlightMessage> link = _mail.FindAll(parcel => parcel.From == step.Peer && parcel.To == step.Node);
                if (link.Count == 0) return false;
                InFlightMessage chosen = link[step.Choice % link.Count];
                if (step.Kind == StepKind.Deliver) _mail.Remove(chosen);
                Deliver(chosen);
                return true;
            case StepKind.Drop:
                int passed = 0;
                if (_mail.RemoveAll(parcel => parcel.From == step.Peer && parcel.To == step.Node && passed++ >= step.Choice % 3) is > 0 and var lost)
                    _trace?.Add($"{raft.Id} loses the last {lost} messages from {IdOf(step.Peer)}");
                return false;
            case StepKind.TimeOut:
                TimeOut(step, node);
                return true;
            case StepKind.Propose when raft.Propose(EntryKind.Command, BitConverter.GetBytes(++_proposals), node.Now, out LogPosition position):
                _trace?.Add($"{raft.Id} proposes {position}");
                return true;
            case StepKind.Read when raft.IsLeader:
                _trace?.Add($"{raft.Id} is asked for a read");
                if (Plan.HasOneClock && raft.TryLeaseRead(node.Now, out long index)) RaftProperties.OnRead(raft, index, Properties.Committed.Index);
                return raft.RequestRead(new ReadBatch(null, raft.Id, (ulong)Properties.Committed.Index), TimeSpan.MaxValue, node.Now);
            case StepKind.Read when !raft.Leader.IsNone:
                _trace?.Add($"{raft.Id} asks {raft.Leader} for a read");
                node.AskForRead(Properties.Committed.Index);
                return true;
            case StepKind.FinishWrite when node.CanFinishWrite:
                FinishWrite(node);
                return true;
            case StepKind.BeginSnapshot when node.BeginSnapshot():
                _trace?.Add($"{raft.Id} begins a snapshot");
                return true;
            case StepKind.FinishSnapshotJob when node.CanFinishJob:
                FinishSnapshotJob(node);
                return true;
            case StepKind.Crash:
            case StepKind.LoseTail or StepKind.Wipe when _losses.MayLoseData(step.Node, Recovering):
                Restart(step, node);
                return true;
            case StepKind.ChangeMembers when raft.IsLeader:
                return ChangeMembers(step, node);
            case StepKind.Transfer when raft.TransferLeadership(IdOf(step.Peer), node.Now):
                _trace?.Add($"{raft.Id} hands over to {IdOf(step.Peer)}");
                return true;
            case StepKind.StallDisk:
                _trace?.Add($"{raft.Id} has a stalled disk for {StallSteps(step)} steps");
                node.StallDisk(StallSteps(step));
                return true;
            case StepKind.StallSnapshots:
                _trace?.Add($"{raft.Id} has a stalled snapshot thread for {StallSteps(step)} steps");
                node.StallJobs(StallSteps(step));
                return true;
            case StepKind.Wait:
                TimeSpan wait = Plan.Options.ElectionTimeoutMin * (step.Choice + 1) / 20;
                _trace?.Add($"{wait.TotalMilliseconds} ms pass");
                foreach (BareNode any in _nodes) any.Now += wait;
                return true;
            default:
                return false;
        }
    }

    private void AfterInput(int node, bool endsPass)
    {
        _inputs++;
        Properties.CheckLog(_nodes[node].Raft);
        DiskProperties.CheckDurabilityClaims(_nodes[node]);
        DiskProperties.CheckMatches(_nodes[node], _nodes);
        _commits.Check(_nodes[node].Raft, _nodes);
        if (endsPass)
        {
            _nodes[node].EndPass();
            _commits.Check(_nodes[node].Raft, _nodes);
        }

        foreach (BareNode any in _nodes) Properties.CheckLeader(any.Raft);
        ReadProperties.Check(this);
        RecordRareStates(_nodes[node].Raft);
        if (_disksCheckedAt == Properties.Committed) return;
        _disksCheckedAt = Properties.Committed;
        if (endsPass) DiskProperties.CheckMembers(_nodes[node]);
        DiskProperties.CheckElectable(_nodes, Properties.Committed);
    }

    private void RecordRareStates(RaftNode raft)
    {
        if (!raft.IsLeader) return;
        if (raft.ReliesOnWitness) Reached |= RareStates.WitnessReliedOn;
        foreach (PeerProgress peer in raft.Peers)
        {
            if (peer.Transfer is { } transfer && transfer.Confirmed == transfer.Snapshot.Bytes) Reached |= RareStates.LeaderAwaitsInstallation;
        }
    }

    private void Deliver(InFlightMessage parcel)
    {
        (BareNode node, NodeId from) = (_nodes[parcel.To], IdOf(parcel.From));
        _trace?.Add($"{node.Raft.Id} gets from {from}: {$"{parcel.Message}".Split(", SentIn")[0]} }}");
        if (!node.Raft.Admits(from, parcel.Sender, _nodes[parcel.From].Raft.Incarnation, parcel.Kind, node.Now)) return;
        if (parcel.Message is ReadIndexRequest read) node.OnReadRequest(from, read);
        else if (parcel.Message is not FillAnswer fill) RaftInput.Dispatch(node.Raft, from, parcel.Message, parcel.Entries, new byte[parcel.Bytes], node.Now);
        else if (node.Raft.TakeWitnessed(from, fill.Previous, parcel.Entries, node.Now)) Reached |= RareStates.WitnessExtendsCandidate;
    }

    private void FinishWrite(BareNode node)
    {
        _trace?.Add($"{node.Raft.Id} finishes a write");
        _disksCheckedAt = null;
        node.FinishWrite();
    }

    private void FinishSnapshotJob(BareNode node)
    {
        _trace?.Add($"{node.Raft.Id} {node.NextJob}");
        _disksCheckedAt = null;
        node.FinishSnapshotJob();
    }

    /// <summary>
    /// Runs rounds in which the group's disks finish their work unless stalled, and then the messages within the group are delivered.
    /// </summary>
    private void Exchange(Step step)
    {
        for (int round = 0; round <= step.Choice; round++)
        {
            for (int node = 0; node < _nodes.Length; node++)
            {
                for (BareNode member = _nodes[node]; step.Has(node) && (member.CanFinishWrite || member.CanFinishJob); AfterInput(node, endsPass: true))
                {
                    if (member.CanFinishWrite) FinishWrite(member);
                    else FinishSnapshotJob(member);
                }
            }

            List<InFlightMessage> inside = _mail.FindAll(parcel => step.Has(parcel.From) && step.Has(parcel.To));
            if (inside.Count == 0) return;
            _mail.RemoveAll(parcel => step.Has(parcel.From) && step.Has(parcel.To));
            foreach (InFlightMessage parcel in inside)
            {
                Deliver(parcel);
                AfterInput(parcel.To, endsPass: true);
            }
        }
    }

    private void Campaign(Step step)
    {
        // With one clock, this jump would expire every lease. So half of those campaigns wait only for the candidate's own timeout.
        bool jumps = !Plan.HasOneClock || step.Peer % 2 == 0;
        for (int node = 0; jumps && node < _nodes.Length; node++)
        {
            if (step.Has(node) || Plan.HasOneClock) _nodes[node].Now += Plan.Options.ElectionTimeoutMax;
        }

        for (int node = 0; node < _nodes.Length; node++)
        {
            if (!jumps || !step.Has(node) || !_nodes[node].Raft.IsLeader) continue;
            TimeOut(step with { Node = node, Group = 0 }, _nodes[node]);
            AfterInput(node, endsPass: true);
        }

        TimeOut(step with { Group = 0 }, _nodes[step.Node]);
        AfterInput(step.Node, endsPass: true);
        Exchange(step);
    }

    private void TimeOut(Step step, BareNode node)
    {
        TimeSpan wait = node.Raft.NextDeadline > node.Now ? node.Raft.NextDeadline - node.Now : TimeSpan.Zero;
        for (int other = 0; other < _nodes.Length; other++)
        {
            if (other == step.Node || Plan.HasOneClock) _nodes[other].Now += wait;
            else if (step.Has(other) && !node.Raft.IsLeader && !_nodes[other].Raft.IsLeader) _nodes[other].Now += Plan.Options.ElectionTimeoutMin;
        }

        _trace?.Add($"{node.Raft.Id} times out as {node.Raft.Role}");
        node.Raft.Tick(node.Now);
    }

    private void Restart(Step step, BareNode node)
    {
        _trace?.Add($"{node.Raft.Id} restarts after: {step.Kind} {step.Choice % 4}");
        _disksCheckedAt = null;
        if (step.Kind == StepKind.Crash) node.CutPower(entries: step.Choice % 4);
        else _commits.BeforeLoss(node);
        if (step.Kind == StepKind.LoseTail) node.Disk.LoseTail(entries: 1 + (step.Choice % 4), Properties.Committed);
        if (step.Kind == StepKind.Wipe) _losses.OnWiped(step.Node);
        _nodes[step.Node] = new BareNode(this, node.Raft.Id, step.Kind == StepKind.Wipe ? NewDisk() : node.Disk, node.Now);
        if (step.Kind == StepKind.Wipe) _nodes[step.Node].Disk.HasLostData = true;
    }

    /// <summary>A voter leaves or becomes a learner, a learner mostly becomes a voter, and any other node joins.</summary>
    private bool ChangeMembers(Step step, BareNode node)
    {
        Membership members = node.Raft.Membership;
        (int voters, List<MembershipChange> changes) = (SetOf(members.Voters), []);
        for (int other = 0; other < _nodes.Length; other++)
        {
            if (other != step.Peer && !(step.Choice >= 8 && step.Has(other))) continue;
            MembershipTarget target = !members.IsMember(IdOf(other)) ? MembershipTarget.Learner
                : step.Choice % 4 == 3 ? MembershipTarget.Removed
                : members.IsVoter(IdOf(other)) ? MembershipTarget.Learner : MembershipTarget.Voter;
            changes.Add(new MembershipChange(IdOf(other), target, Attributes: Plan.AttributesOf(IdOf(other))));
            voters = target == MembershipTarget.Voter ? voters | (1 << other) : voters & ~(1 << other);
        }

        if (!_losses.KeepsMajority(voters, Recovering) || node.Raft.ChangeMembership([.. changes], node.Now) != MembershipStatus.Proposed) return false;
        _losses.OnVoters(voters);
        _trace?.Add($"{node.Raft.Id} changes the members to {node.Raft.Membership}");
        return true;
    }

    private readonly struct MessageRouter(BareCluster cluster, BareNode from, NodeId to) : IPeerMessageHandler
    {
        public void OnMessage<TMessage>(in TMessage message, in Attachment attachment)
            where TMessage : struct, IPeerMessage<TMessage>
        {
            cluster._mail.Add(new InFlightMessage(
                (int)from.Raft.Id.Value - 1, (int)to.Value - 1, TMessage.Kind, message,
                attachment.Entries.ToArray(), attachment.Bytes.Length, from.Raft.Stamp));
            DiskProperties.OnSent(from, to, cluster._mail[^1].Message);
        }
    }
}
