using DEngine.Core.StateMachine;

namespace DEngine.Hosting.Tests.Engine;

/// <summary>Counts its commands, and calls back into the test for each one on the loop's thread.</summary>
internal sealed class BlockingMachine(Action onApply) : JsonStateMachine<int, int, int>(0)
{
    protected override (int State, int Reply) Apply(int state, int command, ApplyContext context)
    {
        onApply();
        return (state + 1, state + 1);
    }
}
