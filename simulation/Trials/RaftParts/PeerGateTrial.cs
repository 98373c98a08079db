using DEngine.Core.Identity;
using DEngine.Core.Members;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using static DEngine.Simulation.Trials.RaftParts.RaftRule;

namespace DEngine.Simulation.Trials.RaftParts;

/// <summary>Frames of any directory, life and history come to a <see cref="PeerGate"/>.</summary>
internal static class PeerGateTrial
{
    private static TimeSpan Silence => Chooser.Unit * 3;

    public static void Run(DeterministicRandom random) => Run(new Chooser(random), new PeerGate(Silence));

    public static void Run(Chooser draw, PeerGate gate)
    {
        GateModel[] models = [new(Silence), new(Silence)];
        DirectoryStamp own = draw.Chance(0.05) ? default : Chooser.Stamp(new NodeIdentity(1), 1) with { History = Chooser.History };
        TimeSpan now = TimeSpan.Zero;
        for (int step = 0; step < 60; step++)
        {
            now += draw.Units(0, 2);
            var from = new NodeId((uint)draw.Between(1, 2));
            GateModel model = models[from.Value - 1];
            if (draw.Chance(0.2))
            {
                gate.OnAsked(from, now);
                model.AskedAt ??= now;
            }
            else
            {
                Hear(draw, gate, model, from, own, now);
            }

            TimeSpan since = now - draw.Units(0, 3);
            Same(gate.StampOf(from), model.Believed, "IDN: a node remembers what it has last believed of a peer");
            Same(gate.LifeOf(from, Chooser.DirectoryOf(from)), model.LifeOf(Chooser.DirectoryOf(from)), "IDN: a life is known of one directory only");
            Same(gate.Changes, models[0].Changes + models[1].Changes, "IDN: each change of what a peer says is counted");
            Same(gate.IsSilent(from, since), model.AskedAt < since, "TOLD: a peer is silent from the first question that it has not answered");
            Same(gate.IsOlderImage(from, since), model.IsOlderImage(since), "TOLD: an older image is one that was refused for long, and lately");
        }
    }

    private static void Hear(Chooser draw, PeerGate gate, GateModel model, NodeId from, DirectoryStamp own, TimeSpan now)
    {
        DirectoryStamp said = draw.StampOf(from, own.History);
        Member member = draw.Chance(0.3)
            ? default
            : new Member(from, MembershipRole.Voter, Chooser.DirectoryOf(from), Chooser.Life((uint)draw.Between(1, 2)));
        Incarnation answering = draw.Chance(0.7) ? Incarnation.None : draw.OneOf(said.Incarnation, draw.AnyLife(), Incarnation.NotAsked);
        (bool isAnswer, bool hasLeader) = (draw.Chance(0.5), draw.Chance(0.3));
        SenderVerdict verdict = gate.Judge(from, said, own, member, isAnswer, answering, hasLeader, now);
        Same(verdict, model.Hear(said, own, member, isAnswer, answering, hasLeader, now), "IDN: a frame is judged by its sender's directory");
        if (verdict == SenderVerdict.LifeBeforeGoesOn)
        {
            Same(gate.IsFirstOfNextLife(from, said), model.Defer(said.Incarnation), "IDN: a life that waits is news once");
        }
        else if (verdict == SenderVerdict.EarlierLife)
        {
            (bool, bool) found = (gate.IsNewFork(from, said), gate.HasBeenRefusedFor(from, said, now, Silence));
            Same(found, model.Refuse(said, now, Silence), "IDN: a fork is news at once, and is reported when it lasts");
        }
    }
}
