using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans.Drawing;

namespace DEngine.Simulation.Plans;

/// <summary>
/// The features that a seed forces on, beside those that it draws by chance. Features that are each drawn rarely would else hardly ever meet. The default forces
/// none.
/// </summary>
internal readonly record struct Profile
{
    /// <summary>Of the seeds without a hardship, which makes half of all.</summary>
    private const double Share = 0.53;

    /// <summary>Of the profiles. Lost volumes come on top of the other features, so that they meet as many as four.</summary>
    private const double LostVolumesShare = 0.2;

    /// <summary>Those that chance draws most rarely in a form that does much are listed twice.</summary>
    private static readonly Feature[] Choices =
        [.. Enum.GetValues<Feature>().Except([Feature.LostVolumes, Feature.Quotas]), Feature.Pages, Feature.Transactions, Feature.Archive, Feature.Service];

    private readonly int _bits;

    private Profile(int bits) => _bits = bits;

    public bool IsNone => _bits == 0;

    public IEnumerable<Feature> Features => Enum.GetValues<Feature>().Where(Has);

    public bool NeedsThreeNodes =>
        Has(Feature.Damage) || Has(Feature.MemberChanges) || Has(Feature.Witnesses) || Has(Feature.Transfers) || Has(Feature.LostVolumes);

    /// <summary>Two to four features, or none. Lost volumes may come on top, and quotas join half of the profiles with transactions.</summary>
    public static Profile Draw(ulong seed)
    {
        DeterministicRandom random = new Draws(seed).Of(Concern.Profile);
        int bits = 0;
        for (long count = random.Chance(Share) ? random.Between(2, 4) : 0; int.PopCount(bits) < count;) bits |= 1 << (int)Choices[random.Next(Choices.Length)];
        if (bits != 0 && random.Chance(LostVolumesShare)) bits |= 1 << (int)Feature.LostVolumes;
        return new Profile(new Profile(bits).Has(Feature.Transactions) && random.Chance(0.5) ? bits | (1 << (int)Feature.Quotas) : bits);
    }

    public bool Has(Feature feature) => (_bits >> (int)feature & 1) != 0;

    /// <summary>Whether a run has a feature: by chance, or because it is forced.</summary>
    public bool Picks(Feature feature, double share, ref DeterministicRandom random) => random.Chance(share) || Has(feature);
}
