using DEngine.Protocol.Primitives;
using DEngine.Protocol.Quotas;
using DEngine.Simulation.Plans;

namespace DEngine.Simulation.Workload;

/// <summary>Generates quota changes, with limits that a few writes reach.</summary>
internal static class QuotaGenerator
{
    /// <summary>The quota prefixes: nested prefixes of the transactions' keys, and last the prefix of the registers.</summary>
    private static readonly string[] Prefixes =
    [
        StoreRequestGenerator.Prefix, StoreRequestGenerator.Prefix, $"{StoreRequestGenerator.Prefix}0",
        $"{StoreRequestGenerator.Prefix}1", $"{StoreRequestGenerator.Prefix}1a", "k",
    ];

    public static Quota Change(WorkloadPlan load, bool hasAuthentication, ref DeterministicRandom random)
    {
        bool deletes = random.Chance(0.25);
        if (random.Chance(hasAuthentication ? 0.6 : 0.2))
        {
            var user = new Quota(QuotaKind.User, random.Chance(0.7) ? "user" : "root");
            return deletes ? user : random.Chance(0.8) ? user with { Leases = random.Next(2) } : user with { RequestsPerSecond = random.Between(1, 9) };
        }

        // If the workload has appends, the registers get no quota. An append is a simulator-specific command, whose size a leader cannot determine.
        var prefix = new Quota(QuotaKind.Prefix, Prefixes[random.Next(Prefixes.Length - (load.WeightOf(ClientFunction.Append) > 0 ? 1 : 0))]);
        return deletes ? prefix : random.Chance(0.5) ? prefix with { Keys = random.Next(7) } : prefix with { Bytes = random.Next(300) };
    }
}
