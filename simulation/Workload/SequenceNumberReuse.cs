using System.Text;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.World;

namespace DEngine.Simulation.Workload;

/// <summary>
/// Simulates a careless client, such as one whose memory was rolled back. The client reuses a sequence number of its session although it already has the
/// response, either for the same command or for a different one. The same command must not be applied again, a different command must not be applied at all,
/// and neither may get any reply but its own. Sometimes another user, who has guessed the session, reuses the number.
/// </summary>
internal sealed class SequenceNumberReuse(SimulatedWorld world, RunPlan plan, int client)
{
    private readonly RandomStreams _streams = new(plan.Seed);
    private SimulatedCredentials? _otherUser;
    private long _reuseCount;

    /// <summary>Called when the client learns that a command of its session was applied. Sometimes reuses the command's sequence number.</summary>
    public void OnApplied(Request request, NodeResponse response)
    {
        DeterministicRandom random = _streams.Of(Concern.Careless, client, ++_reuseCount);
        if (world.IsSettled || !random.Chance(plan.Workload.Careless)) return;
        if (!SessionEnvelope.TryRead(request.Payload.Span, out SessionEnvelope used) || used.Closes) return;
        ReadOnlySpan<byte> command = used.Command;
        byte[] key = Encoding.UTF8.GetBytes(WorkloadPlan.KeyOf(0));
        if (!WorkloadCommand.TryReadReply(response.Reply, out KeyValueReply first, out _)) return;
        LogPosition entry = world.Commands.OnApplied($"client {client}", command.ToArray(), first.Revision).PositionAt(first.Revision);
        if (random.Chance(0.7))
        {
            string value = $"again {client}-{_reuseCount}";
            command = Write(KeyValueCommand.Put(key, Encoding.UTF8.GetBytes(value)));
            world.Histories.OnRepeated(WorkloadPlan.KeyOf(0), value, entry, world.Queue.Now);
        }

        var envelope = new SessionEnvelope(used.SessionId, used.Sequence, used.AcknowledgedBelow, command);
        var payload = new byte[envelope.Size];
        envelope.Write(payload);
        var again = new Request(client, RequestKind.Repetition)
        {
            EntryKind = EntryKind.Command,
            Payload = payload,
            Credentials = request.Credentials is not null && random.Chance(0.5) ? _otherUser ??= request.Credentials.OfOtherUser() : request.Credentials,
            FirstReply = response.Reply,
            FirstEntry = entry,
        };
        world.SendRequest((int)random.Next(plan.NodeCount), again);
    }

    /// <summary>Checks the response to a reused sequence number, which is usually a rejection.</summary>
    public void OnResponse(Request again, NodeResponse response)
    {
        if (response.Status != CommandStatus.Applied || !SessionEnvelope.TryRead(again.Payload.Span, out SessionEnvelope envelope)) return;
        if (!WorkloadCommand.TryReadReply(response.Reply, out KeyValueReply reply, out _))
            throw new ViolationException($"ANS client {client} got a reply that cannot be read for a reused sequence number");
        CommittedStates branch =
            world.Commands.OnApplied($"client {client}, reusing sequence number {envelope.Sequence},", envelope.Command.ToArray(), reply.Revision);
        if (branch.Contains(again.FirstEntry) && !response.Reply.AsSpan().SequenceEqual(again.FirstReply))
        {
            throw new ViolationException(
                $"XO client {client} reused sequence number {envelope.Sequence} for the same command, but got a different response than before");
        }
    }

    private static byte[] Write(in KeyValueCommand command)
    {
        var bytes = new byte[command.Size];
        command.Write(bytes);
        return bytes;
    }
}
