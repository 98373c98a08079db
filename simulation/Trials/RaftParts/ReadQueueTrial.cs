using DEngine.Core.Reads;
using DEngine.Protocol.Primitives;
using static DEngine.Simulation.Trials.RaftParts.RaftRule;

namespace DEngine.Simulation.Trials.RaftParts;

/// <summary>Reads are asked for, confirmed, failed and given up in any order. Each leaves a <see cref="ReadQueue"/> once, in its turn, with its fate.</summary>
internal static class ReadQueueTrial
{
    public static void Run(DeterministicRandom random) => Run(new Chooser(random), new ReadQueue());

    public static void Run(Chooser draw, ReadQueue queue)
    {
        List<Read> waiting = [];
        TimeSpan now = TimeSpan.Zero;
        TimeSpan patience = draw.Units(1, 8);
        long round = 0;
        for (int step = 0; step < 50; step++)
        {
            now += draw.Units(0, 1);
            Read? first = waiting.FirstOrDefault();
            switch (draw.Below(12))
            {
                case < 4:
                    waiting.Add(new Read((ulong)step, now + patience));
                    queue.Add(new ReadBatch(null, NodeId.None, (ulong)step), now + patience);
                    break;
                case < 6:
                    queue.Join(++round);
                    foreach (Read read in waiting) read.Round ??= round;
                    break;
                case 6:
                    long confirmed = draw.Between(0, round);
                    queue.Confirm(confirmed, step);
                    foreach (Read read in waiting) read.Index ??= read.Round <= confirmed ? step : null;
                    break;
                case 7:
                    queue.Fail();
                    foreach (Read read in waiting) (read.Round, read.Index) = (read.Round ?? round, read.Index ?? -1);
                    break;
                case < 10:
                    Same(queue.TryTake(out ReadBatch taken, out long index), first?.Index is not null, "ROUND: a read leaves when its fate is known");
                    if (first?.Index is null) break;
                    Same((taken.RemoteId, index), (first.Id, first.Index.Value), "ROUND: a read has the commit index at which it was confirmed");
                    waiting.RemoveAt(0);
                    break;
                default:
                    bool isOver = first?.Deadline <= now;
                    ulong? given = queue.TryTakeExpired(now, out ReadBatch expired) ? expired.RemoteId : null;
                    Same(given, isOver ? first!.Id : null, "ANS: a read expires in time");
                    if (isOver) waiting.RemoveAt(0);
                    break;
            }

            first = waiting.FirstOrDefault();
            queue.CheckInvariants(isLeader: true, round);
            Same(queue.HasNew, waiting.Exists(read => read.Round is null), "WAIT: a round is wanted while a read has none");
            Same(queue.NextDeadline, first?.Index is null ? first?.Deadline : TimeSpan.Zero, "WAIT: a node is woken for its oldest read");
        }
    }

    private sealed record Read(ulong Id, TimeSpan Deadline)
    {
        public long? Round { get; set; }

        public long? Index { get; set; }
    }
}
