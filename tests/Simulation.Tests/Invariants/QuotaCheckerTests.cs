using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Quotas;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Quotas;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.Model;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Invariants;

public sealed class QuotaCheckerTests
{
    private static readonly Quota OneKey = new(QuotaKind.Prefix, "s/") { Keys = 1 };
    private static readonly ModelState Full = new ModelState().Put("s/a", "", lease: 0).Change(OneKey);

    [Fact]
    public void Nothing_is_added_beyond_a_quota()
    {
        ModelState beyond = Full.Put("s/b", "", lease: 0);
        QuotaChecker.OnCommitted(beyond, _ => beyond);
        AssertViolation("QUOTA", "the usage is 2", () => QuotaChecker.OnCommitted(beyond, _ => Full));
    }

    [Fact]
    public void A_quota_rejects_only_commands_that_do_not_fit()
    {
        var rejection = new Rejection(CommandStatus.StorageFull, RejectionCause.KeysQuota) { Subject = "s/", Amount = 1, Limit = 1 };
        QuotaChecker.OnRejected(rejection, Command(Txn.Put("s/b", "")), [Full]);
        AssertViolation("QUOTA", "adds nothing", () => QuotaChecker.OnRejected(rejection, Command(Txn.Delete("s/a")), [Full]));
        AssertViolation("QUOTA", "no committed state", () => QuotaChecker.OnRejected(rejection, Command(Txn.Put("s/b", "")), [Full.Delete(["s/a"])]));

        static byte[] Command(TxnOperation operation) => new StoreCommand.Transact(Txn.Do(operation)).Encode().Span.ToArray();
    }

    [Fact]
    public void The_quotas_usage_and_owners_of_a_store_must_match_the_model()
    {
        AssertViolation("QUOTA", "1 keys of Prefix", () => QuotaChecker.CheckFullState(PublishedRoot.Initial, Full));
        AssertViolation("QUOTA", "'user' owns 1",
            () => QuotaChecker.CheckFullState(PublishedRoot.Initial, new ModelState().Grant(1, 1000, isImplicit: false, "user")));
        AssertViolation("QUOTA", "the model says (3, 1)", () => QuotaChecker.CheckUsage(QuotaTable.Empty.With(OneKey), Full));
    }
}
