using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using DEngine.Core.StateMachine.Json;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Services;
using DEngine.Simulation.Invariants;

namespace DEngine.Simulation.Machines.Services;

/// <summary>Simulates the external systems that a service calls. They remember their effects and responses, whatever the cluster loses.</summary>
internal sealed class ExternalSystem(MachineDefinition own)
{
    private ImmutableDictionary<(string Message, string Key), ServiceCommand.EndCall> _first =
        ImmutableDictionary<(string, string), ServiceCommand.EndCall>.Empty;
    private ImmutableHashSet<(CallId Id, CallOutcome Outcome, string Body)> _given = [];

    /// <summary>The effects so far, oldest first.</summary>
    public ImmutableList<CallEffect> Effects { get; private set; } = [];

    private MessageTable NewestMessages => field ??= ((IServiceHolder)own.Create()).Service.Messages;

    /// <summary>Returns an independent copy for a restored cluster, which must not see the calls of other restored clusters.</summary>
    public ExternalSystem Copy() => new(own) { _first = _first, _given = _given, Effects = Effects };

    /// <summary>Handles a request, and returns its outcome.</summary>
    /// <param name="service">The service on the calling node. It may be of the previous release, whose types are different classes.</param>
    /// <param name="type">The type of the call in that service.</param>
    /// <param name="call">The call, which contains the request.</param>
    /// <param name="dice">The source of randomness for the response.</param>
    public ServiceCommand.EndCall Ask(ServiceCore service, CallType type, PendingCall call, Dice dice)
    {
        CallResponder responder = own.Responders[type.Name];
        CallType newest = own.CreateOld is null ? type : (CallType)NewestMessages.Find(type.Name)!;
        if (!_first.TryGetValue((type.Name, call.Id.Key), out ServiceCommand.EndCall? end))
        {
            end = Execute(responder, newest, call, dice);
            if (responder.KnowsKeys) _first = _first.Add((type.Name, call.Id.Key), end);
        }

        if (end.Outcome == CallOutcome.Answered && type.ReplyFormat!.Type != newest.ReplyFormat!.Type)
        {
            // An older handler reads the same response, and ignores the members that it does not know.
            byte[] sent = newest.ReplyFormat.WritePlain(newest.ReplyFormat.Read(end.Body.Span));
            end = type.EndWithResponse(call, JsonSerializer.Deserialize(sent, JsonOptions.Plain(service.Json).GetTypeInfo(type.ReplyFormat.Type)));
        }

        _given = _given.Add((call.Id, end.Outcome, Encoding.UTF8.GetString(end.Body.Span)));
        return end with { Id = call.Id };
    }

    public bool HasGiven(CallId id, CallOutcome outcome, ReadOnlySpan<byte> body) => _given.Contains((id, outcome, Encoding.UTF8.GetString(body)));

    private ServiceCommand.EndCall Execute(CallResponder responder, CallType type, PendingCall call, Dice dice)
    {
        try
        {
            object request = type.Format.Read(call.Json)!;
            object? response = responder.Respond(dice, request);
            Effects = Effects.Add(new CallEffect(call.Id.Key, request, response));
            return type.EndWithResponse(call, response);
        }
        catch (CallFailedException forGood)
        {
            return CallType.Failed(call, forGood.Message);
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            throw new ViolationException($"CRASH the Answer function for {type.Name} threw {failure.GetType().Name}: {failure.Message}", failure);
        }
    }
}
