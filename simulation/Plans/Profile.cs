using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans.Generators;

namespace DEngine.Simulation.Plans;

/// <summary>
/// The features that a seed forces on, in addition to those that it selects at random. Features that are each selected rarely would otherwise almost never
/// occur together. The default value forces none.
/// </summary>
internal readonly record struct Profile
{
    /// <summary>The fraction of the seeds without a lasting fault that have a profile. This amounts to half of all seeds.</summary>
    private const double Share = 0.53;

    /// <summary>
    /// The fraction of the profiles that include lost volumes. Lost volumes are added on top of the other features, so that they can occur with up to four of
    /// them.
    /// </summary>
    private const double LostVolumesShare = 0.2;

    /// <summary>The features to choose from. Those that random selection most rarely produces in a useful form are listed twice.</summary>
    private static readonly Feature[] Choices =
        [.. Enum.GetValues<Feature>().Except([Feature.LostVolumes, Feature.Quotas]), Feature.Pages, Feature.Transactions, Feature.Archive, Feature.Service];

    private readonly int _bits;

    private Profile(int bits) => _bits = bits;

    public bool IsNone => _bits == 0;

    public IEnumerable<Feature> Features => Enum.GetValues<Feature>().Where(Has);

    public bool NeedsThreeNodes =>
        Has(Feature.Damage) || Has(Feature.MemberChanges) || Has(Feature.Witnesses) || Has(Feature.Transfers) || Has(Feature.LostVolumes);

    /// <summary>
    /// Selects two to four features, or none. Lost volumes may be added on top, and quotas are added to half of the profiles with transactions.
    /// </summary>
    public static Profile Generate(ulong seed)
    {
        DeterministicRandom random = new RandomStreams(seed).Of(Concern.Profile);
        int bits = 0;
        for (long count = random.Chance(Share) ? random.Between(2, 4) : 0; int.PopCount(bits) < count;) bits |= 1 << (int)Choices[random.Next(Choices.Length)];
        if (bits != 0 && random.Chance(LostVolumesShare)) bits |= 1 << (int)Feature.LostVolumes;
        return new Profile(new Profile(bits).Has(Feature.Transactions) && random.Chance(0.5) ? bits | (1 << (int)Feature.Quotas) : bits);
    }

    public bool Has(Feature feature) => (_bits >> (int)feature & 1) != 0;

    /// <summary>Returns whether a run has a feature, either by chance or because the profile forces it.</summary>
    public bool Picks(Feature feature, double share, ref DeterministicRandom random) => random.Chance(share) || Has(feature);
}
