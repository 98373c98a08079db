namespace DEngine;

/// <summary>What a service of <c>AddLeaderHostedService</c> may ask for in its constructor.</summary>
public sealed class Leadership
{
    internal Leadership()
    {
    }

    /// <summary>
    /// Higher than that of every earlier run on another instance: the term of an embedded leader, or the revision that began the candidacy. Send it with what the service writes elsewhere, and have
    /// lower numbers refused there. A process that stands still cannot be cancelled in time; only this keeps it from doing harm when it goes on.
    /// </summary>
    /// <exception cref="InvalidOperationException">This is not the scope of such a service.</exception>
    public long FencingNumber
    {
        get => field > 0 ? field : throw new InvalidOperationException("Only a service of AddLeaderHostedService has a fencing number.");
        internal set;
    }
}
