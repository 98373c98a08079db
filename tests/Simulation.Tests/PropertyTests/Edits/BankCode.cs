using System.Collections.Immutable;
using System.IO.Hashing;
using System.Text;
using DEngine.Core.StateMachine;

namespace DEngine.Simulation.Tests.PropertyTests.Edits;

/// <summary>One revision of a service's source code.</summary>
/// <param name="Fee">The amount that every handler subtracts. A different fee is a changed handler.</param>
/// <param name="CommandCount">How many of <see cref="Commands"/> the service has.</param>
/// <param name="HasTips">Whether the state and the first command have an optional member for tips.</param>
/// <param name="NoteLength">The length of a constant text in the state, which can make the state larger than the log.</param>
internal sealed record BankCode(int Fee, int CommandCount, bool HasTips, int NoteLength)
{
    public static readonly ImmutableArray<string> Commands = [nameof(Deposit), nameof(Refund), nameof(Bonus), nameof(Interest)];

    /// <summary>The number of edits elsewhere in the application, which change the build but not the service.</summary>
    public int UnrelatedEdits { get; init; }

    /// <summary>Whether every tenth deposit needs code that cannot be loaded, which halts the service.</summary>
    public bool HasBug { get; init; }

    /// <summary>Whether the state has a property with an initializer, which is always stored. It cannot be combined with tips.</summary>
    public bool HasCurrency { get; init; }

    /// <summary>Whether every reply is 0, so that only the state shows a changed handler.</summary>
    public bool HidesBalance { get; init; }

    /// <summary>The amount below which a deposit has no fee. It cannot be combined with tips or a currency.</summary>
    public int FreeBelow { get; init; }

    /// <summary>Whether the bank is a <see cref="DurableBank"/> instead of a service.</summary>
    public bool IsDurable { get; init; }

    public int Version { get; init; } = 1;

    /// <summary>Whether the fee comes from the node's environment, so that one build can give different results.</summary>
    public bool IsFeeLocal { get; init; }

    public ulong Build => XxHash3.HashToUInt64(Encoding.UTF8.GetBytes((IsFeeLocal ? this with { Fee = -1 } : this).ToString()));

    public static (ImmutableArray<int> Postings, int Tips) StateOf(IStateMachine service) => service switch
    {
        DurableBank durable => (durable.Postings, 0),
        BankWithTips { State: var state } => (state.Postings, state.Tips),
        BankWithCurrency { State: var state } => (state.Postings, 0),
        _ => (((Bank)service).State.Postings, 0),
    };

    public IStateMachine Create() => HasTips ? new BankWithTips(this) : HasCurrency ? new BankWithCurrency(this) : new Bank(this);

    public override string ToString() => $"{(Fee, CommandCount, HasTips, UnrelatedEdits, HasCurrency, HasBug, FreeBelow)}";

    private sealed record Deposit(int Amount) : ICommand<int>;

    [MessageName(nameof(Deposit))]
    private sealed record DepositWithTip(int Amount, int Tip = 0) : ICommand<int>;

    private sealed record Refund(int Amount) : ICommand<int>;

    private sealed record Bonus(int Amount) : ICommand<int>;

    private sealed record Interest(int Amount) : ICommand<int>;

    private sealed record Account(string Note, ImmutableArray<int> Postings);

    private sealed record AccountWithTips(string Note, ImmutableArray<int> Postings, int Tips = 0);

    private sealed record AccountWithCurrency(string Note, ImmutableArray<int> Postings)
    {
        public string Currency { get; init; } = "EUR";
    }

    private abstract class BankBase<TState> : ReplicatedService<TState>
    {
        protected BankBase(BankCode code, TState initial)
            : base(initial, code.Version)
        {
            Code = code;
            if (code.CommandCount > 1) AddCommand<Refund, int>((state, refund, _) => Post(state, refund.Amount - code.Fee));
            if (code.CommandCount > 2) AddCommand<Bonus, int>((state, bonus, _) => Post(state, bonus.Amount - code.Fee));
            if (code.CommandCount > 3) AddCommand<Interest, int>((state, interest, _) => Post(state, interest.Amount - code.Fee));
        }

        protected BankCode Code { get; }

        /// <summary>Appends a posting, and replies with the balance.</summary>
        protected abstract (TState State, int Balance) Post(TState state, int amount);
    }

    private sealed class Bank : BankBase<Account>
    {
        public Bank(BankCode code)
            : base(code, new Account(new string('x', code.NoteLength), [])) =>
            AddCommand<Deposit, int>((state, deposit, _) =>
                code.HasBug && deposit.Amount % 1000 == 0 ? throw new TypeLoadException()
                    : Post(state, deposit.Amount - (deposit.Amount < code.FreeBelow ? 0 : code.Fee)));

        protected override (Account State, int Balance) Post(Account state, int amount) =>
            (state with { Postings = state.Postings.Add(amount) }, Code.HidesBalance ? 0 : state.Postings.Sum() + amount);
    }

    private sealed class BankWithCurrency : BankBase<AccountWithCurrency>
    {
        public BankWithCurrency(BankCode code)
            : base(code, new AccountWithCurrency(new string('x', code.NoteLength), [])) =>
            AddCommand<Deposit, int>((state, deposit, _) => Post(state, deposit.Amount - code.Fee));

        protected override (AccountWithCurrency State, int Balance) Post(AccountWithCurrency state, int amount) =>
            (state with { Postings = state.Postings.Add(amount) }, Code.HidesBalance ? 0 : state.Postings.Sum() + amount);
    }

    private sealed class BankWithTips : BankBase<AccountWithTips>
    {
        public BankWithTips(BankCode code)
            : base(code, new AccountWithTips(new string('x', code.NoteLength), [])) =>
            AddCommand<DepositWithTip, int>((state, deposit, _) => Post(state with { Tips = state.Tips + deposit.Tip }, deposit.Amount - code.Fee));

        protected override (AccountWithTips State, int Balance) Post(AccountWithTips state, int amount) =>
            (state with { Postings = state.Postings.Add(amount) }, state.Postings.Sum() + amount);
    }
}
