using System.Collections.Immutable;
using System.Text;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Services;
using DEngine.Simulation.Invariants;

namespace DEngine.Simulation.Machines.Services;

/// <summary>The other systems that a service calls. They keep what they have done and said, whatever the cluster loses.</summary>
internal sealed class OutsideWorld(OwnMachine own)
{
    private ImmutableDictionary<(string Message, string Key), ServiceCommand.EndCall> _first = ImmutableDictionary<(string, string), ServiceCommand.EndCall>.Empty;
    private ImmutableHashSet<(CallId Id, CallOutcome Outcome, string Body)> _given = [];

    /// <summary>The oldest first.</summary>
    public ImmutableList<CallEffect> Effects { get; private set; } = [];

    /// <summary>Each restored cluster is a future of its own, in which the other restored clusters have called nothing.</summary>
    public OutsideWorld Copy() => new(own) { _first = _first, _given = _given, Effects = Effects };

    /// <summary>A request arrives.</summary>
    public ServiceCommand.EndCall Ask(CallType type, PendingCall call, Dice dice)
    {
        Answerer answerer = own.Answerers[type.Name];
        if (!_first.TryGetValue((type.Name, call.Id.Key), out ServiceCommand.EndCall? end))
        {
            end = CarryOut(answerer, type, call, dice);
            if (answerer.KnowsKeys) _first = _first.Add((type.Name, call.Id.Key), end);
        }

        _given = _given.Add((call.Id, end.Outcome, Encoding.UTF8.GetString(end.Body.Span)));
        return end with { Id = call.Id };
    }

    public bool HasGiven(CallId id, CallOutcome outcome, ReadOnlySpan<byte> body) => _given.Contains((id, outcome, Encoding.UTF8.GetString(body)));

    private ServiceCommand.EndCall CarryOut(Answerer answerer, CallType type, PendingCall call, Dice dice)
    {
        try
        {
            object request = type.Format.Read(call.Json)!;
            object? answer = answerer.Answer(dice, request);
            Effects = Effects.Add(new CallEffect(call.Id.Key, request, answer));
            return type.Answered(call, answer);
        }
        catch (CallFailedException forGood)
        {
            return CallType.Failed(call, forGood.Message);
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            throw new ViolationException($"CRASH the answer to {type.Name} has thrown {failure.GetType().Name}: {failure.Message}", failure);
        }
    }
}
