
namespace DEngine.Core.StateMachine.Json;

/// <summary>
/// Rejects a change that increases the number of values in a state that cannot be saved (U4). The result depends only on the two states, so a replica that has
/// restored a snapshot decides the same way as one that has not. Parts that the two states share in memory count equally in both, and are skipped. Use it only
/// on the event loop.
/// </summary>
internal sealed class StateGuard<TState>
{
    private readonly JsonRules _rules;
    private readonly ValueRule? _rule;

    /// <param name="format">The state format of a state machine that declares a version.</param>
    /// <param name="warnings">Receives one warning that lists everything that cannot be checked.</param>
    public StateGuard(JsonFormat<TState> format, JsonWarnings warnings)
    {
        // Whether the default string comparer can be saved depends on the process, and a restore may replace it, so it is never rejected here.
        _rules = format.Rules with { IsInvariant = true };
        var rules = new ValueRules(format.First.Options, format.Exact.Options, _rules);
        _rule = rules.OfState(typeof(TState));
        if (rules.Unchecked.Count > 0)
            warnings.Add($"These parts of its state of type {TypeFacts.NameOf(typeof(TState))} are not checked after each command: "
                + $"{string.Join("; ", rules.Unchecked.Distinct())}.");
    }

    /// <exception cref="NotSupportedException">The change is rejected. The message names the member.</exception>
    public void Check(in ApplyContext context, TState before, TState next)
    {
        if (_rule is null || !context.Rules.RejectsUnsavableStates || context.Version == 0) return;
        using JsonScope.Entered entered = new JsonScope(_rules).Enter();
        Faults added = _rule.Check(next, before, depth: 0);
        if (added.Count == 0 || added.Count <= _rule.Check(before, next, depth: 0).Count) return;
        throw new NotSupportedException($"The change is refused, because the state could not be saved after it: state{added.Path}{added.Problem}. "
            + $"To let such a change pass, raise the version first: the mended code must still throw this exception for entries of version {context.Version}.");
    }
}
