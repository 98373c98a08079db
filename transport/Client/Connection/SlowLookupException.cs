namespace DEngine.Connection;

/// <summary>The exception that is thrown when a name lookup has not completed in time. The lookup continues, so that the next attempt can use it.</summary>
internal sealed class SlowLookupException(TimeSpan waited)
    : IOException($"the DNS lookup of its name took more than {waited.TotalSeconds:0.#} s (is a DNS server down?)");
