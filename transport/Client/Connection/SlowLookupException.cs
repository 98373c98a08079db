namespace DEngine.Connection;

/// <summary>The look-up of a name has not been answered in time. It goes on, for the next attempt.</summary>
internal sealed class SlowLookupException(TimeSpan waited)
    : IOException($"the DNS lookup of its name took more than {waited.TotalSeconds:0.#} s (is a DNS server down?)");
