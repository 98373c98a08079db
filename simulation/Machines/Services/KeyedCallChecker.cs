using DEngine.Protocol.Services;
using DEngine.Simulation.Invariants;

namespace DEngine.Simulation.Machines.Services;

/// <summary>A command with an idempotency key is applied once. A repeat gets the first reply, and another command with that key is refused.</summary>
internal sealed class KeyedCallChecker
{
    private readonly Dictionary<string, MachineCoverage.Decoded> _first = [];

    /// <param name="key">Of the call.</param>
    /// <param name="step">Its command, and what came of it.</param>
    /// <param name="hasEmitted">Shows that the handler has run, because each command with a key emits an event.</param>
    public void OnApplied(string key, MachineCoverage.Decoded step, bool hasEmitted)
    {
        if (_first.TryAdd(key, step))
        {
            if (!hasEmitted) throw new ViolationException($"the first command with the key {key} is not applied");
            return;
        }

        if (hasEmitted) throw new ViolationException($"a second command with the key {key} is applied");
        MachineCoverage.Decoded first = _first[key], expected = Equals(first.Command, step.Command) ? first : new(step.Command, null, nameof(ServiceStatus.KeyReused));
        if (step != expected) throw new ViolationException($"a repeat of the key {key} comes to {step}, and should come to {expected}");
    }
}
