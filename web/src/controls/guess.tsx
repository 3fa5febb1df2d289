import type { Quiz } from "../contract";
import { Menu } from "./menu";

interface GuessProps {
  quiz: Pick<Quiz, "question" | "choices">;
  guess: string | undefined;
  /** Whether the run has shown the outcome, after which the guess can no longer be changed. */
  isAnswered: boolean;
  /** Called when the menu opens, so that the run does not give the outcome away while the user thinks. */
  onOpen: () => void;
  onGuess: (guess: string) => void;
}

/** Asks the user to predict an outcome, and repeats the guess once the outcome is shown. Guesses are not scored. */
export function Guess({ quiz: { question, choices }, guess, isAnswered, onOpen, onGuess }: GuessProps) {
  if (isAnswered) return guess ? <>{`${question} You guessed: ${guess}.`}</> : null;

  const offer = () => {
    onOpen();
    return Promise.resolve(choices.map((label) => ({ label, run: () => onGuess(label) })));
  };
  return (
    <>
      {question}{" "}
      <Menu appearance="word" items={offer}>
        {guess ?? "Guess"}
      </Menu>
    </>
  );
}
