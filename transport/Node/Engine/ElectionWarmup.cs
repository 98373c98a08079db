using System.Runtime.CompilerServices;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.KeyValue;
using DEngine.Storage.Disk;

namespace DEngine.Engine;

/// <summary>
/// Warms up the election and leader code. A follower has never run a leader's code, and would JIT-compile it while the cluster waits. So when a peer is first
/// lost, the process uses the election timeout to have two in-memory nodes elect a leader and write. They share nothing with a real node.
/// </summary>
internal static class ElectionWarmup
{
    private const int StepsMax = 200;

    private static readonly TimeSpan StepTime = TimeSpan.FromMilliseconds(50);
    private static int _hasBegun;

    /// <summary>
    /// Starts the warm-up in the background, at most once per process. Does nothing in a Native AOT application, which has nothing to compile. Thread-safe.
    /// </summary>
    public static void BeginOnce()
    {
        if (RuntimeFeature.IsDynamicCodeCompiled && Interlocked.Exchange(ref _hasBegun, 1) == 0) _ = Task.Run(Run);
    }

    /// <returns>True if both nodes have completed a write and a read.</returns>
    public static bool Run()
    {
        using RawNode first = Start(1), second = Start(2);
        RawNode[] nodes = [first, second];
        KeyValueCommand put = KeyValueCommand.Put("key"u8, "value"u8);
        byte[] command = new byte[put.Size];
        put.Write(command);
        List<RawRequest> requests = [];
        for (int step = 0; step < StepsMax; step++)
        {
            TimeSpan now = step * StepTime;
            foreach (RawNode node in nodes)
            {
                foreach (RawMessage message in node.Step(now)) nodes[message.To - 1].Receive(message.Bytes.Span, now);
            }

            if (first.AppliedIndex == 0 || second.AppliedIndex == 0) continue;
            if (requests.Count == 0) requests = [first.Propose(command, now), second.Propose(command, now), first.Read(), second.Read()];
            if (requests.TrueForAll(static request => request.Outcome == RawOutcome.Done)) return true;
        }

        return false;
    }

    private static RawNode Start(uint id) =>
        new(new RawNodeOptions { NodeId = id, Voters = [1, 2] }, new MemoryDisk(), new KeyValueStore(), seed: id, TimeSpan.Zero);
}
