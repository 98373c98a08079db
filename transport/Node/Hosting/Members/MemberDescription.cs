namespace DEngine;

/// <summary>A member as the log names it.</summary>
/// <param name="Id">Its number.</param>
/// <param name="Address">Where the other nodes reach it, HOST:PORT.</param>
/// <param name="IsVoter">False: it is a learner.</param>
/// <param name="IsWitness">It keeps no data.</param>
public sealed record MemberDescription(uint Id, string Address, bool IsVoter, bool IsWitness);
