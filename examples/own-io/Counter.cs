using DEngine.Core.StateMachine;

namespace OwnIo;

/// <summary>Adds each command to a sum, and replies with the sum.</summary>
internal sealed class Counter() : JsonStateMachine<long, long, long>(0)
{
    protected override (long, long) Apply(long state, long command, ApplyContext context) => (state + command, state + command);
}
