using System.Collections.Immutable;
using DEngine.Protocol.Access;

namespace DEngine.Core.StateMachine.Access;

/// <summary>
/// The random keys with which the cluster signs authentication tokens. They exist only in the members' memory, so no log, backup or archive is enough to forge
/// a token. A node creates a key only if it knows none, so there is usually one. Only the event loop changes this object, and any thread may read it.
/// </summary>
internal sealed class TokenKeys
{
    /// <summary>The <see cref="CredentialProof.LoginId"/> of a proof that carries a key to the other members. No user has it.</summary>
    private const long LoginId = long.MaxValue;

    private ImmutableList<UInt128> _keys = [];
    private volatile bool _isRequired = true;

    /// <summary>All keys, in the order in which this node learned of them.</summary>
    public ImmutableList<UInt128> All => Volatile.Read(ref _keys);

    /// <summary>Whether tokens need a key. Below feature level 0.9, a member may run a release that signs them with the password hash alone.</summary>
    public bool IsRequired { get => _isRequired; set => _isRequired = value; }

    /// <summary>The key for a new token, or null if none is required or known.</summary>
    public UInt128? Current => IsRequired && All is [var first, ..] ? first : null;

    /// <summary>Returns whether use has extended a token's lifetime. Such a token stays valid when the cluster begins to require a key.</summary>
    public Func<CredentialProof, bool> IsInUse { get; set; } = static _ => false;

    public static CredentialProof ToProof(UInt128 key) => new(LoginId, key, CredentialProof.NoEnd);

    /// <summary>Adds the key that a new proof carries. Returns false if it carries none.</summary>
    public bool TryAdd(in CredentialProof proof)
    {
        if (proof.LoginId != LoginId) return false;
        Volatile.Write(ref _keys, _keys.Add(proof.Id));
        return true;
    }
}
