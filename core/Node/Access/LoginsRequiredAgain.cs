using DEngine.Core.Output;

namespace DEngine.Core.Nodes;

/// <summary>An accepted loss has given up the entry that turned logins on, and this leader writes it again.</summary>
/// <param name="HasRootPassword">The entries that are left hold a password of root.</param>
internal sealed record LoginsRequiredAgain(bool HasRootPassword) : NodeEvent;
