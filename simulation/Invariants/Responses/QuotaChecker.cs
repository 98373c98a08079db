using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Quotas;
using DEngine.Protocol.Access;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Quotas;
using DEngine.Simulation.Model;

namespace DEngine.Simulation.Invariants.Responses;

/// <summary>
/// Checks that no committed state exceeds a quota, that a quota rejects only what does not fit, and that every replica knows the quotas and the owners of
/// leases (V6).
/// </summary>
internal static class QuotaChecker
{
    /// <summary>
    /// Checks a committed state against its quotas. A quota that is set below the current usage removes nothing, but allows no further growth.
    /// </summary>
    /// <param name="state">The state after the newest entry.</param>
    /// <param name="past">Returns the state after the entry at an index.</param>
    public static void OnCommitted(ModelState state, Func<long, ModelState> past)
    {
        foreach (ModelLimit limit in state.Limits)
        {
            if (limit.UseIn(state) is var use && use > limit.Most && use > limit.UseIn(past(limit.SetAt)))
                throw new ViolationException($"QUOTA at index {state.Index} the usage is {use}, which exceeds the quota of {limit} from index {limit.SetAt}");
        }
    }

    /// <summary>Checks that the usage which a node reports and enforces matches the model's.</summary>
    public static void CheckUsage(QuotaTable quotas, ModelState state)
    {
        foreach ((Quota quota, PrefixUsage use) in quotas.Prefixes)
        {
            var bytes = new ModelLimit(quota.Kind, quota.Name, ModelLimit.Bytes, 0, 0);
            if ((bytes.UseIn(state), (bytes with { Resource = ModelLimit.Keys }).UseIn(state)) is var expected && expected != (use.Bytes, use.Keys))
                throw new ViolationException(
                    $"QUOTA at index {state.Index} bytes and keys of '{quota.Name}' are {(use.Bytes, use.Keys)}; the model says {expected}");
        }
    }

    /// <summary>Checks the quotas and lease owners of a state that may have been restored from a snapshot.</summary>
    public static void CheckFullState(PublishedRoot root, ModelState state)
    {
        string shown = TextOf(root.Quotas.All.SelectMany(quota => ModelLimit.Of(quota, 0)), root.LeasesByOwner);
        string expected = TextOf(state.Limits, state.Leases.Values.Where(lease => !lease.IsImplicit).CountBy(lease => lease.Owner));
        if (shown != expected) throw new ViolationException($"QUOTA at index {state.Index} a store has [{shown}]; the model has [{expected}]");

        static string TextOf(IEnumerable<ModelLimit> limits, IEnumerable<KeyValuePair<string, int>> owners) => string.Join(
            ", ", limits.Select(limit => $"{limit}").Concat(owners.Select(owner => $"'{owner.Key}' owns {owner.Value}")).Order(StringComparer.Ordinal));
    }

    /// <param name="rejection">The rejection, which is due to a quota or to an owner's share.</param>
    /// <param name="command">The rejected command.</param>
    /// <param name="committed">Every state that was ever committed.</param>
    public static void OnRejected(Rejection rejection, ReadOnlySpan<byte> command, IEnumerable<ModelState> committed)
    {
        _ = CallerMark.Take(ref command);
        (long keys, long bytes) = KeyValueCommand.TryRead(command, out KeyValueCommand simple)
            ? simple.Operation == KeyValueOperation.Delete ? (0, 0) : (1, simple.Key.Length + simple.Value.Length)
            : StoreCommand.TryRead(command) is StoreCommand.Transact transact ? MaxGrowthOf(transact.Transaction) : (0, 0);
        long leases = StoreCommand.TryRead(command) is StoreCommand.Grant ? 1 : 0;
        if (keys + leases == 0) throw new ViolationException($"QUOTA a command that adds nothing is rejected with {rejection.Cause}");
        (string resource, long most) = rejection.Cause switch
        {
            RejectionCause.LeaseQuota => (ModelLimit.Leases, leases),
            RejectionCause.KeysQuota => (ModelLimit.Keys, keys),
            RejectionCause.BytesQuota => (ModelLimit.Bytes, bytes),
            _ => ("", 0),
        };
        bool isTrue = resource.Length == 0 || (rejection.Amount + most > rejection.Limit && committed.Any(state => state.Limits.Exists(limit =>
            (limit.Name, limit.Resource, limit.Most) == (rejection.Subject, resource, rejection.Limit) && limit.UseIn(state) == rejection.Amount)));
        if (!isTrue) throw new ViolationException($"QUOTA a command that adds at most {most} {resource} gets {rejection}, which no committed state justifies");
    }

    private static (long Keys, long Bytes) MaxGrowthOf(TxnOperation operation)
    {
        if (operation is not Txn transaction) return operation is PutOperation put ? (1, put.Key.Length + put.Value.Length) : (0, 0);
        (long Keys, long Bytes)[][] branches = [[.. transaction.Success.Select(MaxGrowthOf)], [.. transaction.Failure.Select(MaxGrowthOf)]];
        return (branches.Max(branch => branch.Sum(step => step.Keys)), branches.Max(branch => branch.Sum(step => step.Bytes)));
    }
}
