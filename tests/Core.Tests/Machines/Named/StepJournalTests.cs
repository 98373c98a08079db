using System.Runtime.CompilerServices;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.StateMachine.Named;

public sealed class StepJournalTests
{
    [Fact]
    public void A_journal_returns_exactly_the_steps_that_a_list_would()
    {
        DeterministicRandom random = DeterministicRandom.For(7, 1);
        (StepJournal journal, List<MachineStep> expected, List<MachineStep> removed) = (new(), [], []);
        (byte[] slab, MachineStep step) = (new byte[64], new(StepKind.Command, new ApplyContext(0)));
        for (int round = 0; round < 2000; round++)
        {
            int number = (int)random.Next(50);
            if (random.Next(10) == 0) slab = new byte[64];
            ApplyContext context = step.Context with { Index = step.Index + (number % 2), Time = TimeSpan.FromTicks(round), DateMs = number };
            step = random.Next(20) switch
            {
                0 => step with { Context = context with { Caller = number < 25 ? null : $"user {number}" } },
                1 => step with { Context = context with { Term = number, Version = number, History = (ulong)number, Level = FeatureLevel.Fifth } },
                2 => step with { Context = context, Kind = (StepKind)(1 + (number % 9)), Subject = number, Digest = (ulong)round, Shape = (uint)number },
                _ => step with { Context = context, Bytes = slab.AsMemory(number, 1 + (round % 10)) },
            };
            if (step.Bytes.IsEmpty) continue;
            journal.Add(step);
            expected.Add(step);

            if (random.Next(30) == 0)
            {
                long index = step.Index - random.Next(10);
                removed = expected.FindAll(old => old.Index <= index);
                expected.RemoveRange(0, removed.Count);
                journal.RemoveFirst(journal.CountUpTo(index));
            }
            else if (random.Next(60) == 0)
            {
                journal.Prepend(removed);
                expected.InsertRange(0, removed);
                removed = [];
            }

            Assert.Equal(expected, journal.ToArray());
        }
    }

    [Fact]
    public void Removed_steps_keep_no_bytes_alive()
    {
        var journal = new StepJournal();
        WeakReference[] arrays = [Add(journal, index: 1), Add(journal, index: 2)];

        journal.RemoveFirst(1);
        GC.Collect();
        Assert.Equal([false, true], arrays.Select(static array => array.IsAlive));

        journal.Clear();
        GC.Collect();
        Assert.False(arrays[1].IsAlive);
        GC.KeepAlive(journal);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static WeakReference Add(StepJournal journal, long index)
    {
        byte[] bytes = new byte[100];
        journal.Add(new MachineStep(StepKind.Command, new ApplyContext(index), bytes));
        return new WeakReference(bytes);
    }
}
