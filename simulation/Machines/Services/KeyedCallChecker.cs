using System.Text.RegularExpressions;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Services;
using DEngine.Simulation.Invariants;

namespace DEngine.Simulation.Machines.Services;

/// <summary>
/// Checks that a command with an idempotency key is applied once. A retry gets the first reply, and a different command with that key is rejected. A key may be
/// forgotten only when it is older than the maximum age. Its reply may be evicted when it has reached the minimum age and younger keys need its space. A retry
/// is then rejected, but below feature level 0.9, the key is forgotten too. If several users own keys, the service evicts from the user whose keys take the
/// most space, so older keys of other users may also be what fills that space.
/// </summary>
internal sealed partial class KeyedCallChecker
{
    /// <summary>An upper bound on the size of one key of the simulator's service, including its reply.</summary>
    private const int KeyBytesMax = 320;

    private readonly Dictionary<string, (MachineCoverage.Decoded Step, TimeSpan Time, long Number, FeatureLevel Level)> _first = [];
    private readonly HashSet<string?> _owners = [];
    private long _applied;

    /// <param name="key">The call's idempotency key.</param>
    /// <param name="step">The call's command and its result.</param>
    /// <param name="hasEmitted">Whether the command emitted an event. This shows that the handler ran, because each command with a key emits an event.</param>
    /// <param name="time">The time of the call's entry.</param>
    /// <param name="bounds">The service's limits on idempotency keys.</param>
    /// <param name="level">The feature level of the call's entry.</param>
    /// <param name="owner">The user who sent the call, or null if there is none.</param>
    public void OnApplied(
        string key, MachineCoverage.Decoded step, bool hasEmitted, TimeSpan time, IdempotencyBounds bounds, FeatureLevel level, string? owner = null)
    {
        // A quoted string (RFC 9651) is another spelling of its content.
        if (level >= FeatureLevel.Fifth && QuotedString().Match(key) is { Success: true } quoted) key = Regex.Unescape(quoted.Groups[1].Value);
        key = owner is null ? key : $"{owner}/{key}";
        _owners.Add(owner);
        bool isKnown = _first.TryGetValue(key, out (MachineCoverage.Decoded Step, TimeSpan Time, long Number, FeatureLevel Level) first);
        TimeSpan age = time - first.Time;
        bool mayBeEvicted = age >= bounds.AgeMin && (_applied - (_owners.Count > 1 ? 0 : first.Number)) * KeyBytesMax > bounds.BytesMax;
        if (hasEmitted)
        {
            bool mayBeForgotten = age > bounds.AgeMax || (mayBeEvicted && first.Level < FeatureLevel.Seventh);
            if (isKnown && !mayBeForgotten) throw new ViolationException($"a second command with the key {key} is applied");
            _first[key] = (step, time, _applied++, level);
            return;
        }

        if (!isKnown) throw new ViolationException($"the first command with the key {key} is not applied");
        MachineCoverage.Decoded rejected = new(step.Command, null, nameof(ServiceStatus.KeyReused)) { ReachedHandler = false };
        if (step == rejected && mayBeEvicted && level >= FeatureLevel.Seventh) return;
        MachineCoverage.Decoded expected = Equals(first.Step.Command, step.Command) ? first.Step : rejected;
        if (step != expected) throw new ViolationException($"a retry with the key {key} results in {step}, but should result in {expected}");
    }

    [GeneratedRegex(@"^""((?:[^""\\]|\\[""\\])*)""$", RegexOptions.None, Timeout.Infinite)]
    private static partial Regex QuotedString();
}
