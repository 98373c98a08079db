using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Services;
using DEngine.Simulation.Invariants;

namespace DEngine.Simulation.Machines.Services;

/// <summary>
/// A command with an idempotency key is applied once. A repeat gets the first reply, and another command with that key is refused. A key is forgotten only
/// when it is old, or when it has its least age and younger keys need its room. Among several owners the largest gives way, so older keys of others count too.
/// </summary>
internal sealed class KeyedCallChecker
{
    /// <summary>No key of the simulator's service takes more with its reply.</summary>
    private const int KeyBytesMax = 320;

    private readonly Dictionary<string, (MachineCoverage.Decoded Step, TimeSpan Time, long Number)> _first = [];
    private readonly HashSet<string?> _owners = [];
    private long _applied;

    /// <param name="key">Of the call.</param>
    /// <param name="step">Its command, and what came of it.</param>
    /// <param name="hasEmitted">Shows that the handler has run, because each command with a key emits an event.</param>
    /// <param name="time">Of its entry.</param>
    /// <param name="bounds">Of the service.</param>
    /// <param name="owner">The user who has sent it; null: none.</param>
    public void OnApplied(string key, MachineCoverage.Decoded step, bool hasEmitted, TimeSpan time, IdempotencyBounds bounds, string? owner = null)
    {
        key = owner is null ? key : $"{owner}/{key}";
        _owners.Add(owner);
        bool isKnown = _first.TryGetValue(key, out (MachineCoverage.Decoded Step, TimeSpan Time, long Number) first);
        if (hasEmitted)
        {
            TimeSpan age = time - first.Time;
            bool mayBeForgotten = age > bounds.AgeMax || (age >= bounds.AgeMin && (_applied - (_owners.Count > 1 ? 0 : first.Number)) * KeyBytesMax > bounds.BytesMax);
            if (isKnown && !mayBeForgotten) throw new ViolationException($"a second command with the key {key} is applied");
            _first[key] = (step, time, _applied++);
            return;
        }

        if (!isKnown) throw new ViolationException($"the first command with the key {key} is not applied");
        MachineCoverage.Decoded expected = Equals(first.Step.Command, step.Command) ? first.Step
            : new(step.Command, null, nameof(ServiceStatus.KeyReused)) { ReachedHandler = false };
        if (step != expected) throw new ViolationException($"a repeat of the key {key} comes to {step}, and should come to {expected}");
    }
}
