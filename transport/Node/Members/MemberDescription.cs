namespace DEngine;

/// <summary>Describes a cluster member, as recorded in the log.</summary>
/// <param name="Id">The member's node ID.</param>
/// <param name="Address">The address at which the other nodes reach the member, as HOST:PORT.</param>
/// <param name="IsVoter">True if the member is a voter; false if it is a learner.</param>
/// <param name="IsWitness">True if the member is a witness, which stores no data.</param>
public sealed record MemberDescription(uint Id, string Address, bool IsVoter, bool IsWitness);
